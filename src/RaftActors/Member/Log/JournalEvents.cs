using System.ComponentModel;

namespace RaftActors.Persistence;

/// <summary>One protocol event, as it is stored in a journal. <see cref="JournalSerializer"/> defines its encoding.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public abstract class JournaledEvent
{
    private protected JournaledEvent()
    {
    }

    /// <summary>The batch that the event holds; null when it holds none.</summary>
    internal EntryBatch? Batch => (Content as EntriesAppended)?.Batch ?? (Content as RecoveryForced)?.Batch;

    internal abstract RaftEvent Content { get; }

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

/// <summary>A term and the vote cast in it.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class JournaledTermState : JournaledEvent
{
    internal JournaledTermState(TermState state) => State = state;

    /// <summary>Term and vote.</summary>
    public TermState State { get; }

    internal override RaftEvent Content => State;

    /// <inheritdoc/>
    public override string ToString() => State.ToString();
}

/// <summary>A batch of entries. It replaces whatever the log held from its first index on.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class JournaledEntries : JournaledEvent
{
    internal JournaledEntries(EntriesAppended entries) => Entries = entries;

    /// <summary>The batch.</summary>
    public EntriesAppended Entries { get; }

    internal override RaftEvent Content => Entries;

    /// <inheritdoc/>
    public override string ToString() => $"Entries {Entries.Batch}";
}

/// <summary>A forced recovery that this member began, or that excluded it.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class JournaledRecovery : JournaledEvent
{
    internal JournaledRecovery(RaftEvent recovery) => Event = recovery;

    /// <summary>A <see cref="RecoveryForced"/> or a <see cref="MemberFenced"/>.</summary>
    public RaftEvent Event { get; }

    internal override RaftEvent Content => Event;

    /// <inheritdoc/>
    public override string ToString() => Event.ToString();
}

/// <summary>An incarnation: this member's own, or that of another one.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class JournaledIncarnation : JournaledEvent
{
    internal JournaledIncarnation(RaftEvent fact) => Event = fact;

    /// <summary>An <see cref="IncarnationTaken"/> or a <see cref="MemberMet"/>.</summary>
    public RaftEvent Event { get; }

    internal override RaftEvent Content => Event;

    /// <inheritdoc/>
    public override string ToString() => Event.ToString();
}

/// <summary>
/// What the serializer makes of bytes that are no event of this version. Recovery gets it with its sequence number and so can
/// report where it is; a serializer that throws cannot.
/// </summary>
internal sealed class UnreadableEvent(string error)
{
    public string Error { get; } = error;
}
