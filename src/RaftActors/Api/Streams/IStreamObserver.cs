namespace RaftActors;

/// <summary>
/// Receives the events of one stream on this member, in order with the applied entries, on the user-code dispatcher. Exceptions that it
/// throws are logged and otherwise ignored.
/// </summary>
public interface IStreamObserver
{
    /// <summary>This member leads, and an entry of its own term is committed and applied.</summary>
    /// <param name="entry">The entry.</param>
    void OnLeaderWriteCompleted(CommittedEntry entry)
    {
    }

    /// <summary>
    /// An entry is committed and applied on this member that it did not append as the leader of its current term: it is a follower, or the
    /// entry is from an earlier term.
    /// </summary>
    /// <param name="entry">The entry.</param>
    void OnFollowerCommitted(CommittedEntry entry)
    {
    }

    /// <summary>The role changed.</summary>
    /// <param name="oldRole">The role before.</param>
    /// <param name="newRole">The role now.</param>
    /// <param name="term">The term now.</param>
    void OnRoleChanged(Role oldRole, Role newRole, Term term)
    {
    }

    /// <summary>This member leads, and everything that earlier terms committed is applied and was reported. Each call is followed by one of <see cref="OnLeaderStop"/>.</summary>
    /// <param name="term">The term that it leads.</param>
    void OnLeaderStart(Term term)
    {
    }

    /// <summary>This member no longer leads.</summary>
    /// <param name="term">The term that it led.</param>
    void OnLeaderStop(Term term)
    {
    }

    /// <summary>The known leader has changed, or is no longer known.</summary>
    /// <param name="leader">The leader; <see cref="NodeId.None"/> when there is none.</param>
    /// <param name="term">The term now.</param>
    void OnLeaderChanged(NodeId leader, Term term)
    {
    }

    /// <summary>A membership is committed.</summary>
    /// <param name="membership">The new membership.</param>
    /// <param name="index">The index of the membership entry.</param>
    void OnMembershipCommitted(StreamMembership membership, LogIndex index)
    {
    }

    /// <summary>
    /// A snapshot of this member's state machine is on disk, and the log that it covers is compacted, except for a reserve.
    /// </summary>
    /// <param name="index">The last index that it covers.</param>
    /// <param name="bytes">Its size.</param>
    void OnSnapshotTaken(LogIndex index, long bytes)
    {
    }

    /// <summary>The leader's snapshot has replaced this member's log and state.</summary>
    /// <param name="index">The last index that it covers.</param>
    void OnSnapshotInstalled(LogIndex index)
    {
    }

    /// <summary>A message from another member's application has arrived (<see cref="RaftStream.SendMessage"/>).</summary>
    /// <param name="from">The member.</param>
    /// <param name="data">Its bytes; they may be kept.</param>
    void OnMessage(NodeId from, ReadOnlyMemory<byte> data)
    {
    }

    /// <summary>An unrecoverable error has occurred: the state machine or the journal has failed.</summary>
    /// <param name="exception">What happened.</param>
    void OnException(Exception exception)
    {
    }
}
