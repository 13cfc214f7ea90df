using RaftActors.Internal.Members;

namespace RaftActors;

/// <summary>What a backup holds of one stream.</summary>
public sealed record StreamBackup
{
    internal StreamBackup()
    {
    }

    /// <summary>The stream.</summary>
    public StreamId Id { get; internal init; }

    /// <summary>Its name; null when it has none.</summary>
    public string? Name { get; internal init; }

    /// <summary>The backup covers the log up to and including this index.</summary>
    public LogIndex LastIndex { get; internal init; }

    /// <summary>A snapshot covers the log up to this index, and the rest is held as entries. 0 when there is no snapshot.</summary>
    public LogIndex SnapshotIndex { get; internal init; }

    /// <summary>The state machine version that was in force. The restored nodes need this one or a later one.</summary>
    public int EffectiveVersion { get; internal init; }

    /// <summary>
    /// The version of SQLite that has produced the state, such as 3.53.3. For entries from a backup folder, it lists with commas all that
    /// the members had meanwhile. Null unless the state is in SQLite, and in backups of releases up to 0.6.0.
    /// </summary>
    public string? SqliteVersion { get; internal init; }

    /// <summary>Every write that was acknowledged before this time is in the backup. By the clock of the node that made it.</summary>
    public DateTimeOffset TakenAt { get; internal init; }

    /// <summary>The size of the snapshot and the entries.</summary>
    public long Bytes { get; internal init; }

    /// <summary>Random for each backup. The identity of a restored stream is derived from it.</summary>
    internal Guid BackupId { get; init; }

    /// <summary>The identity of the stream that was backed up.</summary>
    internal StreamIdentity Identity { get; init; }

    /// <summary>No entry of the backup has a later term.</summary>
    internal Term Term { get; init; }

    internal Term SnapshotTerm { get; init; }

    internal long SnapshotBytes { get; init; }

    /// <summary>The catalog that created the stream; null for any other stream, and in files of release 0.3.0.</summary>
    internal CatalogKey? Catalog { get; init; }

    /// <summary>A restored node runs SQL again, so its data depends on its own SQLite.</summary>
    internal bool ReplaysSql => SqliteVersion is not null && LastIndex > SnapshotIndex;

    internal string Label => Name ?? Id.ToString();
}
