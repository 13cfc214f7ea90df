using System.Text.Json;

namespace RaftActors.TestKit.Replay;

/// <summary>What one version of an application stored: a JSON file with the bytes as Base64. Extend-only.</summary>
/// <param name="Version">The state machine version under which the commands were applied.</param>
/// <param name="Steps">The log.</param>
/// <param name="Snapshot">The state after the last step; null if the state machine had no snapshots.</param>
internal sealed record StoredSample(int Version, IReadOnlyList<StoredSample.Step> Steps, byte[]? Snapshot)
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

    public async Task WriteAsync(string path)
    {
        // Tests that run in parallel must not see half a file.
        string temporary = $"{path}.{Guid.NewGuid():N}.tmp";
        await File.WriteAllTextAsync(temporary, JsonSerializer.Serialize(this, Options) + "\n").ConfigureAwait(false);
        File.Move(temporary, path, overwrite: true);
    }

    /// <summary>A command and its result. The text is for people.</summary>
    internal sealed record Step(string Text, byte[] Command, byte[] Result);
}
