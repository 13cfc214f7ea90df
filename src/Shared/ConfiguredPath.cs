namespace RaftActors.Disk;

/// <summary>In JSON and HOCON, <c>"C:\temp\raft"</c> is valid, but has a tab and a carriage return in place of its backslashes.</summary>
/// <remarks>The file is part of every assembly that needs it.</remarks>
internal static class ConfiguredPath
{
    /// <summary>What to tell the user if that has happened to a path; otherwise null. It continues the name of the setting.</summary>
    public static string? WhyMisread(string path)
    {
        // Elsewhere than on Windows, a name may have such characters.
        if (!(OperatingSystem.IsWindows() || path is [_, ':', ..]) || !path.Any(static c => c < ' '))
        {
            return null;
        }

        string written = string.Concat(path.Select(static c => "\b\f\n\r\t".IndexOf(c, StringComparison.Ordinal) is >= 0 and int escape
            ? $"\\{"bfnrt"[escape]}"
            : c.ToString()));
        return $"has a control character, because a backslash in JSON or HOCON starts an escape sequence. In {written}, write / or \\\\";
    }
}
