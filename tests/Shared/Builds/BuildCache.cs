using System.Security.Cryptography;
using System.Text;

namespace RaftActors.Tests.Shared.Builds;

/// <summary>Keeps what compilers have made, by the hash of its inputs, in a folder that all clones of a user share.</summary>
/// <remarks>
/// An entry is a folder that appears and disappears by a rename, and never changes. So concurrent runs need no lock, and a killed run
/// leaves no partial entry. Copy out of an entry what you need: it may be pruned an hour after its last use.
/// </remarks>
internal sealed class BuildCache(string folder)
{
    public const string Variable = "RAFT_BUILD_CACHE";

    private const string Complete = ".raft-entry";
    private const string Incomplete = ".raft-partial";
    private const long MaxBytes = 1L << 30;

    private static readonly TimeSpan MinAge = TimeSpan.FromHours(1);
    private static readonly TimeSpan MaxAge = TimeSpan.FromDays(30);

    public static BuildCache OfUser { get; } = new(Path.GetFullPath(Setting(Variable) ?? Path.Combine(UserCaches, "raftactors", "builds")));

    private static string UserCaches => OperatingSystem.IsWindows()
        ? Environment.GetFolderPath(Environment.SpecialFolder.LocalApplicationData)
        : Setting("XDG_CACHE_HOME") ?? Path.Combine(Environment.GetFolderPath(Environment.SpecialFolder.UserProfile), ".cache");

    public static string HashOfFile(string file)
    {
        using FileStream content = File.OpenRead(file);
        return Convert.ToHexString(SHA256.HashData(content));
    }

    /// <summary>A short hash of a list of texts.</summary>
    public static string HashOf(IEnumerable<string> texts) =>
        Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(string.Join('\0', texts))), 0, 16);

    /// <summary>Returns the folder of an entry, and builds the entry if it is missing.</summary>
    /// <param name="name">Tells people what the entry is.</param>
    /// <param name="inputs">Everything that the result depends on: sources, options, the compiler and the runtime.</param>
    /// <param name="build">Fills the empty folder that it is given.</param>
    public async Task<string> GetAsync(string name, IEnumerable<string> inputs, Func<string, Task> build)
    {
        string entry = Path.Combine(folder, $"{name}-{HashOf(inputs)}{Complete}");
        if (!Directory.Exists(entry))
        {
            await AddAsync(entry, build);
        }

        Directory.SetLastWriteTimeUtc(entry, DateTime.UtcNow);
        return entry;
    }

    /// <summary>Deletes what killed runs have left, entries unused for a month, and the least recently used above the limit.</summary>
    public void Prune(long maxBytes = MaxBytes)
    {
        DirectoryInfo root = Directory.CreateDirectory(folder);
        foreach (DirectoryInfo partial in root.GetDirectories($"*{Incomplete}").Where(partial => AgeOf(partial) > MinAge))
        {
            UnlessAnotherRunPrunes(() => partial.Delete(recursive: true));
        }

        long bytes = 0;
        foreach (DirectoryInfo entry in root.GetDirectories($"*{Complete}").OrderBy(AgeOf))
        {
            UnlessAnotherRunPrunes(() =>
            {
                bytes += entry.EnumerateFiles("*", SearchOption.AllDirectories).Sum(file => file.Length);
                if (AgeOf(entry) > (bytes > maxBytes ? MinAge : MaxAge))
                {
                    entry.MoveTo(NewPartialPath());
                    entry.Delete(recursive: true);
                }
            });
        }
    }

    private static string? Setting(string variable) => Environment.GetEnvironmentVariable(variable) is { Length: > 0 } value ? value : null;

    private static TimeSpan AgeOf(DirectoryInfo entry) => DateTime.UtcNow - Directory.GetLastWriteTimeUtc(entry.FullName);

    private static void UnlessAnotherRunPrunes(Action prune)
    {
        try
        {
            prune();
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // The folder has disappeared meanwhile, or belongs to another user.
        }
    }

    private string NewPartialPath() => Path.Combine(folder, $"{Guid.NewGuid():N}{Incomplete}");

    private async Task AddAsync(string entry, Func<string, Task> build)
    {
        string partial = Directory.CreateDirectory(NewPartialPath()).FullName;
        try
        {
            await build(partial);
            Directory.Move(partial, entry);
        }
        catch (IOException) when (Directory.Exists(entry))
        {
            // Another run has built the same entry first.
        }
        finally
        {
            Folders.Delete(partial);
        }
    }
}
