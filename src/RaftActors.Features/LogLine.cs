namespace RaftActors.Features;

/// <summary>A line of the log that has its event ID, and becomes an effect with its text.</summary>
internal readonly struct LogLine(EffectQueue effects, int id)
{
    public void Info(string template, params object?[] arguments) => Write(Severity.Info, template, arguments);

    public void Warning(string template, params object?[] arguments) => Write(Severity.Warning, template, arguments);

    public void Error(string template, params object?[] arguments) => Write(Severity.Error, template, arguments);

    private void Write(Severity severity, string template, object?[] arguments) =>
        effects.Emit(new FeatureEffect.WriteLog(id, severity, template, arguments));
}

internal enum Severity
{
    Info,
    Warning,
    Error,
}
