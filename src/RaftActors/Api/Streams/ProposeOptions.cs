namespace RaftActors;

/// <summary>The options of a proposal.</summary>
public sealed record ProposeOptions
{
    /// <summary>No key, any term, forwarded, the stream's timeout.</summary>
    public static ProposeOptions Default { get; } = new();

    /// <summary>A number that comes back with the entry in callbacks; 0 for none.</summary>
    public ulong Key { get; init; }

    /// <summary>When not zero: refuse unless the leader's term is this one.</summary>
    public Term ExpectedTerm { get; init; }

    /// <summary>
    /// Whether to forward the proposal to the leader if this member does not lead. If false, the answer is then <see cref="NotLeader"/>.
    /// </summary>
    public bool Forward { get; init; } = true;

    /// <summary>
    /// If set, identifies the proposal as a command of a client session. It is applied at most once, however often it is proposed; a
    /// repetition gets the first result. <see cref="RaftSession"/> assigns serials and retries automatically.
    /// </summary>
    public SessionSerial Session { get; init; }

    /// <summary>
    /// Runs the continuation of the await on the thread that has just applied the entry, before the state machine continues (braft:
    /// closures). Without it, fast continuations run soon afterwards, mostly on the same thread, and slow ones on the thread pool. Use it
    /// only for code that is fast and never blocks: the stream's state machine waits meanwhile, and code that blocks there on an answer
    /// from the same stream deadlocks. An answer that does not come from the state machine (refused, timed out, outcome unknown) always
    /// continues on the pool. Applies to <see cref="RaftStream.ProposeAsync"/>, <see cref="RaftStream.ProposeValueAsync"/> and
    /// <see cref="RaftStream.ProposeOutcomeAsync"/>; false by default.
    /// </summary>
    public bool ContinueInline { get; init; }

    /// <summary>How long to wait for the outcome; null for the stream's <c>client-timeout</c>.</summary>
    public TimeSpan? Timeout { get; init; }
}
