using System.Text.Json;
using RaftActors.Disk;

namespace RaftActors.TestKit.Replay;

/// <summary>What one version of an application stored: a JSON file with the bytes as Base64. Extend-only.</summary>
/// <param name="Version">The state machine version under which the commands were applied.</param>
/// <param name="Steps">The log.</param>
/// <param name="Snapshot">The state after the last step; null if the state machine had no snapshots.</param>
/// <param name="Schema">The types of that version, if it had events; null in the samples of release 0.4.0, which have none.</param>
internal sealed record StoredSample(int Version, IReadOnlyList<StoredSample.Step> Steps, byte[]? Snapshot, byte[]? Schema = null)
{
    private static readonly JsonSerializerOptions Options = new()
    {
        WriteIndented = true,
        Encoder = System.Text.Encodings.Web.JavaScriptEncoder.UnsafeRelaxedJsonEscaping,
        RespectNullableAnnotations = true,
        RespectRequiredConstructorParameters = true,
    };

    public static string Locate(string folder, string callerFile)
    {
        string source = Path.GetDirectoryName(callerFile) ?? string.Empty;
        if (Path.IsPathRooted(folder) || Directory.Exists(source))
        {
            return Path.Combine(source, folder);
        }

        // A deterministic build replaces the root of the repository with "/_/".
        for (DirectoryInfo? root = new(AppContext.BaseDirectory); root is not null && callerFile.Length > 3; root = root.Parent)
        {
            if (new FileInfo(Path.Join(root.FullName, callerFile[3..])) is { Exists: true } file)
            {
                return Path.Combine(file.DirectoryName!, folder);
            }
        }

        throw new StateMachineCheckException($"The source file '{callerFile}' is not here. Give '{folder}' as an absolute path.");
    }

    public static async Task<StoredSample> ReadAsync(string path) =>
        JsonSerializer.Deserialize<StoredSample>(await File.ReadAllTextAsync(path).ConfigureAwait(false), Options)
        ?? throw new JsonException("The file holds no sample.");

    public static async Task WriteTextAsync(string path, string text)
    {
        // Tests that run in parallel must not see half a file.
        string temporary = $"{path}.{Guid.NewGuid():N}.tmp";
        await File.WriteAllTextAsync(temporary, text).ConfigureAwait(false);
        HeldFiles.Retry(path, () => File.Move(temporary, path, overwrite: true));
    }

    public Task WriteAsync(string path) => WriteTextAsync(path, JsonSerializer.Serialize(this, Options) + "\n");

    /// <summary>A command, its result and its events. The text is for people.</summary>
    internal sealed record Step(string Text, byte[] Command, byte[] Result, byte[]? Events = null);
}
