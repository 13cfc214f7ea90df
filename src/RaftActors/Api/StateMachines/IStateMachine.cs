namespace RaftActors;

/// <summary>
/// The application's replicated state. All members of a stream call <see cref="Apply"/> with the same entries in the same order, so
/// an implementation must be deterministic: it must not depend on a clock, randomness or external state.
/// </summary>
/// <remarks>
/// Every method is called by one caller, in order, one call at a time, on the dispatcher <c>raft-actors.dispatchers.user-code</c>, so an
/// implementation needs no locks for what only these methods touch. A call may be slow: consensus continues meanwhile. A new instance is
/// created each time the member starts.
/// <para>Ordering guarantees for one instance:</para>
/// <list type="bullet">
/// <item>Entries and memberships come in the order of their indexes, each once; those that a loaded snapshot covers are not
/// repeated.</item>
/// <item><see cref="OnLeaderStart"/> comes when everything that earlier terms committed is applied, and before any entry of the new term.
/// Each is followed by one <see cref="OnLeaderStop"/>, each <see cref="OnStartFollowing"/> by one <see cref="OnStopFollowing"/>, before the
/// next of either begins: a member never leads and follows at the same time.</item>
/// <item>While <see cref="LoadSnapshotAsync"/> runs, nothing else is called. While the rest of <see cref="SaveSnapshotAsync"/> (after its
/// first <c>await</c>) runs, any other method may be called, but no second save begins.</item>
/// <item>After <see cref="OnError"/> only the outstanding stop callbacks and <see cref="OnShutdown"/> come; after <see cref="OnShutdown"/>
/// nothing.</item>
/// <item>A member that stops or restarts abandons a call that has run for 5 seconds. That instance gets no further calls.</item>
/// </list>
/// </remarks>
public interface IStateMachine
{
    /// <summary>
    /// Applies committed application entries. An exception puts the state machine into its error state: nothing more is applied until the
    /// stream is restarted, and waiting clients are told that the outcome is unknown. A state machine that knows which entries have failed,
    /// and has undone their partial effects, should call <see cref="CommittedEntries.RollBack"/> instead: then it is known exactly which
    /// entries are applied, and clients get exact answers.
    /// </summary>
    /// <param name="entries">Consecutive entries. The collection is valid only during the call; the data of an entry stays valid.</param>
    void Apply(CommittedEntries entries);

    /// <summary>Answers a query from the state, without changing it (<c>RaftStream.QueryAsync</c>).</summary>
    /// <param name="query">What the client asks, in a form that the application chooses.</param>
    /// <returns>The answer; not copied, so it must not be changed afterwards.</returns>
    /// <exception cref="NotSupportedException">The default: this state machine answers no queries.</exception>
    ReadOnlyMemory<byte> Query(ReadOnlyMemory<byte> query) =>
        throw new NotSupportedException($"{GetType().Name} does not implement {nameof(Query)}.");

    /// <summary>
    /// A digest of the state. Members compare it at the same index, and one that differs from the majority stops serving. Equal states
    /// must give equal values in every process, so do not use <c>GetHashCode</c>. Nothing is applied while it runs.
    /// </summary>
    ulong StateHash() => 0;

    /// <summary>
    /// The highest version of the application's logic that this class implements; a constant, 0 or more. Raise it when <see cref="Apply"/>
    /// changes, and choose the logic by <see cref="CommittedEntries.EffectiveVersion"/>, which rises when a deployment is finalized.
    /// </summary>
    int StateMachineVersion => 0;

    /// <summary>
    /// Migrates the state, deterministically, where the effective version rises: at the same log index on every member. It runs before
    /// that is decided, so it may be undone and run again, and must change nothing but the state.
    /// </summary>
    /// <param name="previous">The version of the entries so far; 0 in a new stream.</param>
    /// <param name="current">The version of the entries that follow. Versions in between may be left out.</param>
    void OnVersionRaised(int previous, int current)
    {
    }

    /// <summary>
    /// True when <see cref="SaveSnapshotAsync"/> and <see cref="LoadSnapshotAsync"/> work. Without them the log is never compacted, and is
    /// replayed in full at each start.
    /// </summary>
    bool SupportsSnapshots => false;

    /// <summary>
    /// Writes the whole state. The code before the first <c>await</c> never runs concurrently with <see cref="Apply"/>, so take a copy or
    /// an immutable view of the state there. The continuation runs concurrently with later calls of <see cref="Apply"/>, and must not read
    /// what those change. Data that is written synchronously stays in memory until the next asynchronous write.
    /// </summary>
    /// <param name="destination">Where to write; not to be used when the task has ended.</param>
    /// <param name="cancellationToken">Cancelled when the stream stops.</param>
    /// <exception cref="NotSupportedException">Thrown by the default implementation.</exception>
    Task SaveSnapshotAsync(Stream destination, CancellationToken cancellationToken) =>
        throw new NotSupportedException($"{GetType().Name} does not implement {nameof(SaveSnapshotAsync)}.");

    /// <summary>
    /// Replaces the whole state with what <see cref="SaveSnapshotAsync"/> of this or another member wrote. Nothing else is called before
    /// the task has ended. An exception puts the state machine into its error state.
    /// </summary>
    /// <param name="source">Where to read.</param>
    /// <param name="cancellationToken">Cancelled when the stream stops.</param>
    /// <exception cref="NotSupportedException">Thrown by the default implementation.</exception>
    Task LoadSnapshotAsync(Stream source, CancellationToken cancellationToken) =>
        throw new NotSupportedException($"{GetType().Name} does not implement {nameof(LoadSnapshotAsync)}.");

    /// <summary>
    /// This member leads, and the first entry of its term is applied: everything that earlier terms committed is in the state.
    /// </summary>
    /// <param name="term">The term that it leads.</param>
    void OnLeaderStart(Term term)
    {
    }

    /// <summary>This member no longer leads. Called once for each <see cref="OnLeaderStart"/>.</summary>
    /// <param name="term">The term that it led.</param>
    /// <param name="reason">The reason, as text.</param>
    void OnLeaderStop(Term term, string reason)
    {
    }

    /// <summary>This member follows a leader.</summary>
    /// <param name="leader">The leader.</param>
    /// <param name="term">Its term.</param>
    void OnStartFollowing(NodeId leader, Term term)
    {
    }

    /// <summary>This member no longer follows that leader. Called once for each <see cref="OnStartFollowing"/>.</summary>
    /// <param name="leader">The leader that it followed.</param>
    /// <param name="term">Its term.</param>
    /// <param name="reason">The reason, as text.</param>
    void OnStopFollowing(NodeId leader, Term term, string reason)
    {
    }

    /// <summary>A membership is committed.</summary>
    /// <param name="membership">The new membership.</param>
    /// <param name="index">The index of the membership entry.</param>
    void OnMembershipCommitted(StreamMembership membership, LogIndex index)
    {
    }

    /// <summary>The state machine is in its error state; called once, and nothing is applied after it.</summary>
    /// <param name="error">What <see cref="Apply"/> or another call threw, or passed to <see cref="CommittedEntries.RollBack"/>.</param>
    void OnError(Exception error)
    {
    }

    /// <summary>
    /// The stream is stopping on this member; the last call. A snapshot that is being saved is cancelled beforehand, and not waited for.
    /// </summary>
    void OnShutdown()
    {
    }
}
