using RaftActors.Tests.Shared.Processes;
using Xunit;

namespace RaftActors.Tests.Shared;

/// <summary>
/// A Windows machine under Wine, with a prefix of its own and a network that has only loopback. Its programs share one Wine server,
/// which enforces Windows' rules for open files among them. Linux processes bypass those rules.
/// </summary>
internal sealed class Wine : IAsyncDisposable
{
    private readonly TemporaryFolder _prefix = new();
    private TestProcess? _server;

    private Wine(NetworkNamespace network) => Network = network;

    /// <summary>Whatever talks to its programs has to run <see cref="NetworkNamespace.Inside"/> this.</summary>
    public NetworkNamespace Network { get; }

    public static async Task<Wine> StartAsync()
    {
        Wine wine = new(await NetworkNamespace.CreateOuterAsync());
        try
        {
            await wine.BootAsync();
            return wine;
        }
        catch
        {
            await wine.DisposeAsync();
            throw;
        }
    }

    /// <summary>A file or folder of this machine as Windows programs name it.</summary>
    public static string PathOf(string path) => "Z:" + Path.GetFullPath(path).Replace('/', '\\');

    /// <summary>A Windows program. Its process is the program itself, so killing it is as TerminateProcess.</summary>
    public TestProgram Program(string exe, params string[] arguments) => Command(["wine", exe, .. arguments]);

    /// <summary>The same with its output in a file. Services that Wine starts for it inherit that, and would never close a pipe.</summary>
    public TestProgram Logged(string log, string exe, params string[] arguments) =>
        Command(["sh", "-c", "exec wine \"$@\" </dev/null >\"$0\" 2>&1", log, exe, .. arguments]);

    /// <summary>Ends all programs of this prefix.</summary>
    public async ValueTask DisposeAsync()
    {
        if (_server is not null)
        {
            await Command("wineserver", "--kill").RunAsync();
            _server.Dispose();
        }

        Network.Dispose();
        _prefix.Dispose();
    }

    private async Task BootAsync()
    {
        // Debian's first command in a prefix picks a random folder for the server's socket. Two at once would each pick their own.
        Assert.False(await IsServerRunningAsync());
        _server = Command("wineserver", "--foreground", "--persistent").Start();

        // A client that finds no server starts another, which nobody would own.
        await _server.UntilAsync(IsServerRunningAsync, "the Wine server runs");

        string log = _prefix.File("boot.log");
        ProcessResult boot = await Logged(log, "winecfg", "-v", "win10").RunAsync();
        (boot with { Errors = boot.Errors + await File.ReadAllTextAsync(log) }).MustBe(0);
    }

    // With signal 0, this command kills nothing.
    private async Task<bool> IsServerRunningAsync() => (await Command("wineserver", "--kill=0").RunAsync()).Code == 0;

    private TestProgram Command(params string[] words) => Network.Inside(new TestProgram(words))
        .With("WINEPREFIX", _prefix.Path)
        .With("WINEDEBUG", "-all")
        .With("DISPLAY", null)
        // The runtime crashes under Wine if it maps its code twice.
        .With("DOTNET_EnableWriteXorExecute", "0")
        .With("DOTNET_SYSTEM_GLOBALIZATION_INVARIANT", "1")
        .With("DOTNET_ROOT", null)
        .With("DOTNET_ROOT_X64", null)
        .With("DOTNET_HOST_PATH", null)
        // No dialog offers to install Gecko, and no menu entries appear in the user's home folder.
        .With("WINEDLLOVERRIDES", "mshtml=;winemenubuilder.exe=");
}
