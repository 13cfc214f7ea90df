using RaftActors.Tests.Shared;
using RaftActors.Tests.Shared.Processes;

namespace RaftActors.FaultInjection.Tests.Platforms;

/// <summary>Runs the published programs of several platforms side by side, in one network that has only loopback.</summary>
internal sealed class Machine : IAsyncDisposable
{
    public const string Qemu = "qemu-aarch64-static";

    private readonly TemporaryFolder _folder = new();
    private readonly Dictionary<Platform, Published> _published = [];
    private NetworkNamespace? _network;
    private Wine? _wine;
    private string? _nextDotnet;

    /// <summary>Where .ci/run unpacks arm64's C and C++ libraries and OpenSSL.</summary>
    public static string Arm64Root { get; } = Path.Combine(Repository.Root, "artifacts", "arm64");

    public NetworkNamespace Network => _wine?.Network ?? _network!;

    private string MuslFolder => _folder.File("musl");

    /// <summary>A file or folder as the programs of that platform name it.</summary>
    public static string PathOn(Platform platform, string path) => platform == Platform.Windows ? Wine.PathOf(path) : path;

    public async Task PrepareAsync(IReadOnlyCollection<Platform> platforms)
    {
        foreach (Platform platform in platforms)
        {
            _published[platform] = await Published.ForAsync(platform);
        }

        if (platforms.Contains(Platform.Musl))
        {
            await MuslLibraries.InstallAsync(MuslFolder);
        }

        if (platforms.Contains(Platform.NextRuntime))
        {
            _nextDotnet = await NextRuntime.InstallAsync(Directory.CreateDirectory(_folder.File("dotnet")).FullName);
        }

        if (platforms.Contains(Platform.Windows))
        {
            _wine = await Wine.StartAsync();
        }
        else
        {
            _network = await NetworkNamespace.CreateOuterAsync();
        }
    }

    public TestProgram Service(Platform platform) => Program(platform, _published[platform].Service, []);

    public TestProgram Tool(Platform platform, string[] arguments) => Program(platform, _published[platform].Tool, arguments);

    public async ValueTask DisposeAsync()
    {
        if (_wine is not null)
        {
            await _wine.DisposeAsync();
        }

        _network?.Dispose();
        _folder.Dispose();
    }

    private TestProgram Program(Platform platform, string path, string[] arguments) => platform switch
    {
        Platform.Windows => _wine!.Program($"{path}.exe", arguments),

        // Through env, because the program that enters the network must not load those libraries.
        Platform.Musl => Network.Inside(new(["env", $"LD_LIBRARY_PATH={MuslFolder}", path, .. arguments])),

        // The runtime crashes under qemu 7 if it maps its code twice. Reserving 256 GB for the heap and compiling twice are slow there.
        Platform.Arm64 => Network.Inside(new([Qemu, "-cpu", "neoverse-n1", "-L", Arm64Root, path, .. arguments]))
            .With("DOTNET_EnableWriteXorExecute", "0")
            .With("DOTNET_GCHeapHardLimit", "0x40000000")
            .With("DOTNET_TC_CallCounting", "0"),
        _ => Network.Inside(new([_nextDotnet!, "--roll-forward", "Major", $"{path}.dll", .. arguments])),
    };
}
