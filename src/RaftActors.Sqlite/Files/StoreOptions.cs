using RaftActors.Storage;

namespace RaftActors.Sqlite.Files;

/// <summary>The constants of a store. Only tests change them, except for those that its state machine sets.</summary>
internal sealed record StoreOptions
{
    public static StoreOptions Default { get; } = new();

    /// <summary>The name of SQLite's file system; null for the operating system's.</summary>
    public string? Vfs { get; init; }

    /// <inheritdoc cref="SqliteStateMachine.MaxCommandSteps"/>
    public long MaxCommandSteps { get; init; } = 1_000_000_000;

    /// <summary>Hears the version of SQLite that had written a file which is being opened, if that is not this one.</summary>
    public Action<string>? OnOtherSqlite { get; init; }

    /// <summary>Beyond this size, the statements of a batch are kept in a file.</summary>
    public int RedoBufferBytes { get; init; } = 32 << 20;

    /// <summary>A checkpoint starts at this many frames in the WAL of a small database, and up to eight times later in a large one.</summary>
    public int CheckpointFrames { get; init; } = 1024;

    /// <summary>The free space of a folder's disk; null if it is not known.</summary>
    public Func<string, long?> FreeBytes { get; init; } = static folder => DiskUsage.Of(folder)?.Free;

    /// <summary>Batches wait for a checkpoint once they have added this many frames since it started.</summary>
    public int FramesDuringCheckpoint { get; init; } = 16384;

    /// <summary>Beyond this many frames in the WAL, long queries that keep overlapping have to leave a gap.</summary>
    public int FramesUnderQueries { get; init; } = 65536;

    /// <summary>Beyond this many frames in the WAL, a client's read is ended once it has lasted <see cref="LongestRead"/>.</summary>
    public int FramesUnderClients { get; init; } = 262144;

    public TimeSpan LongestRead { get; init; } = TimeSpan.FromSeconds(10);

    /// <summary>Beyond this many changed pages, a client's transaction keeps them in a file.</summary>
    public int DraftCachePages { get; init; } = 8192;

    /// <summary>Up to this size, the content is checked at once when the store opens and when another program has written.</summary>
    public long SmallBytes { get; init; } = 1 << 20;

    /// <summary>The shortest time between two routine checks of the content.</summary>
    public TimeSpan ScrubInterval { get; init; } = TimeSpan.FromMinutes(1);
}
