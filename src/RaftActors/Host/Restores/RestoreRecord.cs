using System.Text;
using System.Text.Json;
using RaftActors.Disk;
using RaftActors.Internal.Configuration;
using RaftActors.Internal.Diagnostics;

namespace RaftActors.Internal.Host.Restores;

/// <summary>What a node remembers of its restores, as JSON in its state directory. The methods block.</summary>
internal sealed record RestoreRecord
{
    private const string FileName = "restores";

    /// <summary>The values of <see cref="RestoreSettings.Until"/> that this node must not restore again.</summary>
    public long[] Done { get; init; } = [];

    /// <summary>The one for which the old data has been moved aside, and which is not done yet.</summary>
    public long? Begun { get; init; }

    /// <summary>Those of the latest restore.</summary>
    public UndoneMigration[] Undone { get; init; } = [];

    /// <exception cref="RaftConfigurationException">The file exists, but cannot be read.</exception>
    public static RestoreRecord Read(string? stateDirectory)
    {
        string? path = string.IsNullOrEmpty(stateDirectory) ? null : Path.Combine(stateDirectory, FileName);
        try
        {
            return File.Exists(path)
                ? OperatorJson.Read<RestoreRecord>(HeldFiles.Retry(path, () => File.ReadAllText(path))) ?? new()
                : new();
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or JsonException)
        {
            throw new RaftConfigurationException(
                CopyMarker.DirectoryKey,
                stateDirectory,
                $"has the file {path}, which cannot be read: {e.Message} Remove Raft:RestoreUntil if it is set, and then delete that file",
                e);
        }
    }

    /// <summary>Replaces the file atomically, and syncs it.</summary>
    public void Write(string stateDirectory) =>
        DurableFile.Write(Path.Combine(stateDirectory, FileName), Encoding.UTF8.GetBytes(OperatorJson.Write(this)));
}
