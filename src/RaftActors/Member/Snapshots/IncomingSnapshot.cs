namespace RaftActors.Internal.Members.Snapshots;

/// <summary>A snapshot that the leader is sending. After a restart, the transfer starts over.</summary>
internal sealed class IncomingSnapshot(EntryId last, ulong id)
{
    private readonly Queue<Effect.StoreSnapshotBlock> _waiting = new();
    private long _takenUpTo;

    public EntryId Last { get; } = last;

    public ulong Id { get; } = id;

    /// <summary>Null before the first block.</summary>
    public SnapshotSink? Sink { get; set; }

    public long Received { get; set; }

    public bool Busy { get; set; }

    public bool Complete { get; set; }

    public void BeginStoring(InstallSnapshot block)
    {
        Busy = true;
        _takenUpTo = Math.Max(_takenUpTo, block.Offset + block.Data.Length);
    }

    /// <summary>Keeps a block that arrives while an earlier one is stored, if it is the next. The leader sends any other again.</summary>
    public void Keep(Effect.StoreSnapshotBlock store)
    {
        InstallSnapshot block = store.Block;
        if (block.Offset == _takenUpTo && !block.Data.IsEmpty && _waiting.Count < BlockWindow.MaxSize(block.Data.Length))
        {
            _waiting.Enqueue(store);
            _takenUpTo += block.Data.Length;
        }
    }

    public Effect.StoreSnapshotBlock? TakeKept() => _waiting.TryDequeue(out Effect.StoreSnapshotBlock? next) ? next : null;
}
