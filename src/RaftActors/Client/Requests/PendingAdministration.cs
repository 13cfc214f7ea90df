using RaftActors.Internal.Diagnostics;

namespace RaftActors.Internal.Client.Requests;

/// <summary>Asks for the status of a stream. Always answered with one: a tool that watches must not need to catch.</summary>
internal sealed class PendingStatus(StreamLink link) : PendingRequest<StreamStatus>
{
    /// <summary>The node's part of it, to be completed by the state machine's actor; also the answer when that is busy.</summary>
    public StreamStatus? SoFar { get; set; }

    /// <summary>False for a probe, which runs none of the application's code.</summary>
    public bool ComputesHash { get; init; }

    /// <summary>A typed state machine gives the digest that members compare. Only for virtual time, where that is done at once.</summary>
    public bool WantsDigest { get; init; }

    /// <summary>What the state machine threw when it hashed its state for this request.</summary>
    public Exception? HashFailure { get; set; }

    public void Answer(StreamHealth health, string? failure) => Answer(link.Status.Last = Known(health, failure));

    /// <summary>What is known without asking anybody.</summary>
    public StreamStatus Known(StreamHealth health, string? failure) => new()
    {
        Stream = link.Id,
        Name = link.Definition.Name,
        Node = link.Self,
        Membership = link.Definition.Join ? StreamMembership.Empty : link.Definition.InitialMembership,
        Health = health,
        HealthReason = link.CurrentCall is { IsHung: true } call ? call.ToString() : link.Status.ImportProgress,
        FailureReason = failure,
        Faults = health == StreamHealth.Failed ? link.Gate.Fault : Faults.None,
        StoppedAt = link.CurrentCall?.HungEntry,

        // A request that was made during the start may reach the stream's actor just after it.
        HoldsNode = health is StreamHealth.Starting or StreamHealth.Healthy && link.Status.HoldsNode,
        IsReadOnly = link.Status.IsReadOnly,
        LastPeerActivity = link.Status.LastPeerActivity,
    };

    public override void Abandon(string reason, RefusalCode code)
    {
        bool failed = code == RefusalCode.StreamFailed;
        Answer(failed ? StreamHealth.Failed : link.Gate.Ended ? StreamHealth.Stopped : StreamHealth.Starting, failed ? reason : null);
    }

    public override void TimeOut()
    {
        if (SoFar is { } status)
        {
            Answer(status);
        }
        else
        {
            Answer(StreamHealth.Starting, null);
        }
    }

    public override void Overload(string reason) => Answer(StreamHealth.Healthy, reason);
}

/// <summary>Asks for one committed entry.</summary>
internal sealed class PendingEntryRead(LogIndex index) : PendingRequest<CommittedEntryAnswer>
{
    public LogIndex Index { get; } = index;

    public override void Abandon(string reason, RefusalCode code) => Answer(new CommittedEntryUnavailable(reason));
}

/// <summary>Asks a leader to step down.</summary>
internal sealed class PendingStepDown : PendingAcknowledgement;
