namespace RaftActors.Persistence;

/// <summary>One protocol event, as it is stored in a journal. <see cref="JournalSerializer"/> defines its encoding.</summary>
internal abstract class JournaledEvent
{
    private protected JournaledEvent()
    {
    }

    /// <summary>The log entries that the event holds; null for an event without entries, such as a vote.</summary>
    internal EntryBatch? Batch => (Content as EntriesAppended)?.Batch ?? (Content as RecoveryForced)?.Batch;

    /// <summary>The event of the Raft core that this object wraps for the journal.</summary>
    internal abstract RaftEvent Content { get; }

    /// <summary>Wraps an event of the Raft core in the type that is bound to the <see cref="JournalSerializer"/> for its kind.</summary>
    internal static JournaledEvent For(RaftEvent raftEvent) => raftEvent switch
    {
        EntriesAppended entries => new JournaledEntries(entries),
        TermState state => new JournaledTermState(state),
        IncarnationTaken or MemberMet => new JournaledIncarnation(raftEvent),
        LogCompacted compaction => new JournaledCompaction(compaction),
        RecoveryForced or MemberFenced => new JournaledRecovery(raftEvent),
        _ => throw new ArgumentException($"There is no journal form of {raftEvent.GetType().Name}.", nameof(raftEvent)),
    };
}

/// <summary>The journal event that stores a member's current term and the vote that it has cast in it.</summary>
internal sealed class JournaledTermState : JournaledEvent
{
    internal JournaledTermState(TermState state) => State = state;

    /// <summary>The stored term, and the vote cast in it.</summary>
    public TermState State { get; }

    internal override RaftEvent Content => State;

    /// <inheritdoc/>
    public override string ToString() => State.ToString();
}

/// <summary>The journal event that stores a batch of log entries. It replaces whatever the log held from its first index on.</summary>
internal sealed class JournaledEntries : JournaledEvent
{
    internal JournaledEntries(EntriesAppended entries) => Entries = entries;

    /// <summary>The Raft core's event with the batch of entries that is stored.</summary>
    public EntriesAppended Entries { get; }

    internal override RaftEvent Content => Entries;

    /// <inheritdoc/>
    public override string ToString() => $"Entries {Entries.Batch}";
}

/// <summary>
/// The journal event that stores a forced recovery, an operator's restart of a stream that has lost its majority: one that this member
/// began, or one that excluded it.
/// </summary>
internal sealed class JournaledRecovery : JournaledEvent
{
    internal JournaledRecovery(RaftEvent recovery) => Event = recovery;

    /// <summary>A <see cref="RecoveryForced"/> or a <see cref="MemberFenced"/>.</summary>
    public RaftEvent Event { get; }

    internal override RaftEvent Content => Event;

    /// <inheritdoc/>
    public override string ToString() => Event.ToString();
}

/// <summary>
/// The journal event that stores an incarnation ID, which a member generates when it starts with an empty journal: this member's own, or
/// that of a member it has met.
/// </summary>
internal sealed class JournaledIncarnation : JournaledEvent
{
    internal JournaledIncarnation(RaftEvent fact) => Event = fact;

    /// <summary>An <see cref="IncarnationTaken"/> or a <see cref="MemberMet"/>.</summary>
    public RaftEvent Event { get; }

    internal override RaftEvent Content => Event;

    /// <inheritdoc/>
    public override string ToString() => Event.ToString();
}

/// <summary>
/// The serializer's result for stored bytes that it cannot decode. Recovery gets it with its sequence number, and so can report where the
/// damage is, which it could not if the serializer threw.
/// </summary>
internal sealed class UnreadableEvent(string error)
{
    /// <summary>What is wrong with the stored bytes, for the message that reports the corrupt journal.</summary>
    public string Error { get; } = error;
}
