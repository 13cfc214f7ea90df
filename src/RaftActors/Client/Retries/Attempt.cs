using Akka.Actor;
using RaftActors.Internal.Client.Requests;

namespace RaftActors.Internal.Client.Retries;

/// <summary>One sending of a <see cref="Call"/>. Whoever sends it reports its end, with an answer or without.</summary>
/// <param name="call">The call.</param>
/// <param name="member">Whom to ask; null for an engine that is pinned to the local member.</param>
/// <param name="timeout">How long the member may take to answer, or to start a query.</param>
/// <param name="forward">A member that does not lead shall forward a write instead of naming the leader.</param>
internal sealed class Attempt(Call call, Address? member, TimeSpan timeout, bool forward)
{
    public Call Call => call;

    public Address? Member => member;

    public TimeSpan Timeout => timeout;

    public bool Forward => forward;

    /// <summary>How long the member may take for a query that it starts in time: all that the caller has left.</summary>
    public TimeSpan RunTimeout { get; init; }

    /// <summary>For its sender to count: how often the member has said that the query is running, about five times a second.</summary>
    public int Notices { get; set; }

    /// <summary>For its sender: it was handed to a connection on which the member had answered, so it may have arrived.</summary>
    public bool HasLeft { get => Volatile.Read(ref field); set => Volatile.Write(ref field, value); }

    /// <summary>If such a query fails, its member has understood it, and it is too costly for a second opinion.</summary>
    public bool HasRunLong => Notices >= 5;

    /// <summary>For its sender: the write that a member in this process was handed, which may still be taken back.</summary>
    public PendingProposal? Local { get; set; }
}
