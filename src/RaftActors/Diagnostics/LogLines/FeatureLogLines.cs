using Akka.Event;
using RaftActors.Features;

namespace RaftActors.Internal.Diagnostics.LogLines;

/// <summary>Writes the lines that the replicated features return as effects. Their texts are in each feature's folder.</summary>
internal static class FeatureLogLines
{
    /// <param name="log">Where to.</param>
    /// <param name="line">The line.</param>
    /// <param name="first">The arguments that come before its own.</param>
    public static void Write(ILoggingAdapter log, FeatureEffect.WriteLog line, params object[] first)
    {
        LogLevel level = line.Severity switch
        {
            Severity.Error => LogLevel.ErrorLevel,
            Severity.Warning => LogLevel.WarningLevel,
            _ => LogLevel.InfoLevel,
        };
        object?[] arguments = [.. first, .. line.Arguments];
        log.Event(line.EventId).Log(level, line.Template, arguments);
    }
}
