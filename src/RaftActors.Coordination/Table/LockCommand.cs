namespace RaftActors.Coordination.Table;

/// <summary>An entry of the lock stream. <see cref="LockFormat"/> has the bytes.</summary>
/// <param name="Session">An incarnation of one holder: a random ID that is not used again after its locks were lost.</param>
internal abstract record LockCommand(Guid Session)
{
    /// <summary>Renews a session, then leaves queues, releases, acquires and joins queues. It is all that a holder sends.</summary>
    /// <param name="Session">The session.</param>
    /// <param name="Sequence">Grows with each request, so that a delayed one cannot undo a later one.</param>
    /// <param name="Timeout">How long the session outlives this request.</param>
    /// <param name="HoldsNothing">The sender relies on no lock: the session is created if needed, and its locks are freed.</param>
    /// <param name="Owner">The sender's address, for the log and for a <see cref="WakeUp"/>.</param>
    /// <param name="Releases">Lock names. Those that the session does not hold are ignored.</param>
    /// <param name="Acquires">Lock names.</param>
    public sealed record Renew(
        Guid Session,
        long Sequence,
        TimeSpan Timeout,
        bool HoldsNothing,
        string Owner,
        IReadOnlyList<string> Releases,
        IReadOnlyList<string> Acquires) : LockCommand(Session)
    {
        /// <summary>Without it, the session leaves all queues.</summary>
        public RenewTrailer? Trailer { get; init; }
    }

    /// <summary>Ends a session and frees its locks, unless it has been renewed since.</summary>
    /// <param name="Session">The session.</param>
    /// <param name="RenewedAt">The log index of the renewal that the proposer has timed.</param>
    public sealed record Expire(Guid Session, long RenewedAt) : LockCommand(Session);

    /// <summary>Gives a session's turns to those behind it until its next renewal, unless it has been renewed since.</summary>
    /// <param name="Session">The session.</param>
    /// <param name="RenewedAt">The log index of its last renewal, as far as the proposer knows.</param>
    public sealed record PassOver(Guid Session, long RenewedAt) : LockCommand(Session);
}
