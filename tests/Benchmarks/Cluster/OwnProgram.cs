using System.Diagnostics;
using System.Reflection;

namespace RaftActors.Bench;

/// <summary>This program once more, in a process of its own.</summary>
internal static class OwnProgram
{
    /// <summary>How to start it with these arguments, its input and output redirected.</summary>
    public static ProcessStartInfo Start(IEnumerable<string> arguments)
    {
        ProcessStartInfo info = new(Environment.ProcessPath is { } path && IsDotnet(path) ? path : "dotnet")
        {
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
            RedirectStandardError = true,
            UseShellExecute = false,
        };

        // `raftactors`, when it was called through that: it takes the same arguments.
        info.ArgumentList.Add((Assembly.GetEntryAssembly() ?? typeof(OwnProgram).Assembly).Location);
        foreach (string argument in arguments)
        {
            info.ArgumentList.Add(argument);
        }

        return info;
    }

    private static bool IsDotnet(string path) => string.Equals(Path.GetFileNameWithoutExtension(path), "dotnet", StringComparison.OrdinalIgnoreCase);
}
