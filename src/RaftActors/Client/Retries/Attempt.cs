using Akka.Actor;
using RaftActors.Internal.Client.Requests;

namespace RaftActors.Internal.Client.Retries;

/// <summary>
/// One transmission of a <see cref="RetryableCall"/> to a member. The sender reports its end to the engine, with an answer or without.
/// </summary>
/// <param name="call">The call.</param>
/// <param name="member">Whom to ask; null for an engine that is pinned to the local member.</param>
/// <param name="timeout">How long the member may take to answer, or to start a query.</param>
/// <param name="forward">True if a member that does not lead is to forward a write instead of naming the leader.</param>
internal sealed class Attempt(RetryableCall call, Address? member, TimeSpan timeout, bool forward)
{
    /// <summary>The call that this attempt belongs to.</summary>
    public RetryableCall Call => call;

    /// <summary>The member to ask; null for an engine that is pinned to the local member.</summary>
    public Address? Member => member;

    /// <summary>How long the member may take to answer, or to start a query.</summary>
    public TimeSpan Timeout => timeout;

    /// <summary>True if a member that does not lead is to forward a write to the leader; false if it is to name the leader.</summary>
    public bool Forward => forward;

    /// <summary>
    /// How long the member may take for a query that it has started in time. This is all the time that the caller has left.
    /// </summary>
    public TimeSpan RunTimeout { get; init; }

    /// <summary>
    /// How often the member has reported that the query is still running, which it does about five times a second. A count above zero shows
    /// that the query has started there.
    /// </summary>
    public int Notices { get; set; }

    /// <summary>
    /// True once the sender has handed the attempt to a connection on which the member had answered before, so that it may have arrived. It
    /// stays false for a member in this process.
    /// </summary>
    public bool HasLeft { get => Volatile.Read(ref field); set => Volatile.Write(ref field, value); }

    /// <summary>
    /// True if the member has reported five times, and so for about a second, that the query is running. If the query then fails for good,
    /// the member has understood it, and asking another would be too costly.
    /// </summary>
    public bool HasRunLong => Notices >= 5;

    /// <summary>
    /// The proposal that a member in this process was given for this attempt, which may still be withdrawn; null for a read or a remote
    /// member.
    /// </summary>
    public PendingProposal? Local { get; set; }
}
