namespace RaftActors.Tests.Shared;

internal static class TestHocon
{
    /// <summary>A text as a HOCON string. A path needs this, because Windows' backslashes would start escape sequences.</summary>
    public static string Quote(string text) =>
        $"\"{text.Replace("\\", "\\\\", StringComparison.Ordinal).Replace("\"", "\\\"", StringComparison.Ordinal)}\"";
}
