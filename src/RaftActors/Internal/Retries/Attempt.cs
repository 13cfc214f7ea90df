using Akka.Actor;
using RaftActors.Internal.Clients;

namespace RaftActors.Internal.Retries;

/// <summary>One sending of a <see cref="Call"/>. Whoever sends it reports its end, with an answer or without.</summary>
/// <param name="call">The call.</param>
/// <param name="member">Whom to ask; null for an engine that is pinned to the local member.</param>
/// <param name="timeout">How long the member may take.</param>
/// <param name="forward">A member that does not lead shall forward a write instead of naming the leader.</param>
internal sealed class Attempt(Call call, Address? member, TimeSpan timeout, bool forward)
{
    public Call Call => call;

    public Address? Member => member;

    public TimeSpan Timeout => timeout;

    public bool Forward => forward;

    /// <summary>For its sender: the write that a member in this process was handed, which may still be taken back.</summary>
    public PendingProposal? Local { get; set; }
}
