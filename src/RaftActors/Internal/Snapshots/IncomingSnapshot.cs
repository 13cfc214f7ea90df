namespace RaftActors.Internal.Snapshots;

/// <summary>A snapshot that the leader is sending. After a restart, the transfer starts over.</summary>
internal sealed class IncomingSnapshot(EntryId last, ulong id)
{
    public EntryId Last { get; } = last;

    public ulong Id { get; } = id;

    /// <summary>Null before the first block.</summary>
    public SnapshotSink? Sink { get; set; }

    public long Received { get; set; }

    public bool Busy { get; set; }

    public bool Complete { get; set; }
}
