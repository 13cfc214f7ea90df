using RaftActors.Internal.Members.FsmCaller.Typed;

namespace RaftActors.TestKit.Local;

/// <summary>A member over all its lives: what survives a crash, and what is known of it.</summary>
internal sealed class LocalMember(NodeId id, LocalJournalStore store)
{
    public NodeId Id { get; } = id;

    public LocalJournalStore Store { get; } = store;

    public MemberRun? Run { get; set; }

    public bool Paused { get; set; }

    /// <summary>How far its date is ahead of the cluster's.</summary>
    public TimeSpan ClockOffset { get; set; }

    public Role Role { get; set; }

    public Term Term { get; set; }

    /// <summary>How often it came back at another address.</summary>
    public int Moves { get; set; }

    public string? Failure { get; set; }

    /// <summary>Waits to be told of its membership instead of beginning with the cluster's.</summary>
    public bool Joins { get; set; }

    /// <summary>Who belongs to the stream, as this member knows.</summary>
    public StreamMembership Membership { get; set; } = StreamMembership.Empty;

    public IStateMachine? StateMachine { get; set; }

    /// <summary>What is behind it when it is a typed one.</summary>
    public object? TypedStateMachine { get; set; }

    /// <summary>The object in use, which is another one after a move to disk.</summary>
    public object? Application => (StateMachine as ITypedMachine)?.Application;

    /// <summary>The highest entry of a client that this life has applied.</summary>
    public LogIndex LastApplied { get; set; }

    /// <summary>Plans that came due while it was paused.</summary>
    public List<Timeline.Plan> Held { get; } = [];

    public RaftStream? Stream => Run?.Streams is { } streams && streams.TryGetStream(LocalCluster.Stream, out RaftStream? stream) ? stream : null;

    public bool IsRunning => Run is not null;
}
