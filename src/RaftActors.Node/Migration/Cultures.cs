using System.Diagnostics;
using System.Globalization;

namespace RaftActors.Node.Migration;

/// <summary>
/// Microsoft.Data.SqlClient refuses to connect under invariant globalization. The tool has that, so that nodes need no ICU and compare
/// text alike, and .NET cannot change it in a running process. So a command that needs the driver runs in a second process.
/// </summary>
internal static class Cultures
{
    private const string ParentVariable = "RAFTACTORS_PARENT_PROCESS";

    // 128 and SIGABRT, which is how .NET ends without ICU.
    private const int Aborted = 134;

    /// <summary>The exit code of the second process; null if this one is to do the work.</summary>
    public static async Task<int?> RunAgainIfMissingAsync()
    {
        if (int.TryParse(Environment.GetEnvironmentVariable(ParentVariable), CultureInfo.InvariantCulture, out int parent))
        {
            // .NET has followed the environment, but the driver reads this switch of runtimeconfig.json first.
            AppContext.SetSwitch("System.Globalization.Invariant", isEnabled: false);
            CultureInfo.DefaultThreadCurrentCulture = CultureInfo.CurrentCulture = CultureInfo.InvariantCulture;
            _ = EndWithAsync(parent);
            return null;
        }

        // The first argument is the assembly, which only the dotnet program has to be told.
        string program = Environment.ProcessPath!;
        bool isDotnet = Path.GetFileNameWithoutExtension(program).Equals("dotnet", StringComparison.OrdinalIgnoreCase);
        ProcessStartInfo start = new(program, Environment.GetCommandLineArgs().Skip(isDotnet ? 0 : 1))
        {
            Environment =
            {
                ["DOTNET_SYSTEM_GLOBALIZATION_INVARIANT"] = "false",
                ["DOTNET_SYSTEM_GLOBALIZATION_PREDEFINED_CULTURES_ONLY"] = "false",
                [ParentVariable] = Environment.ProcessId.ToString(CultureInfo.InvariantCulture),
            },
        };
        using Process second = Process.Start(start)!;
        await second.WaitForExitAsync().ConfigureAwait(false);
        return second.ExitCode != Aborted ? second.ExitCode : await ExitCode.FailAsync(
            "the process was aborted. If the message above is about ICU: the driver for SQL Server needs it. Install libicu, or icu-libs.",
            ExitCode.Failure).ConfigureAwait(false);
    }

    // Whoever kills the tool means the copy, and may start the next at once.
    private static async Task EndWithAsync(int parent)
    {
        try
        {
            using Process first = Process.GetProcessById(parent);
            await first.WaitForExitAsync().ConfigureAwait(false);
        }
        catch (ArgumentException)
        {
            // It has ended already.
        }

        using Process own = Process.GetCurrentProcess();
        own.Kill();
    }
}
