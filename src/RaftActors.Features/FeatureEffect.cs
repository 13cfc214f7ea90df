using RaftActors.Features.Machines;
using RaftActors.Features.Messaging;

namespace RaftActors.Features;

/// <summary>Something that the host has to do. The effects that only one feature needs are in its folder.</summary>
internal abstract record FeatureEffect
{
    /// <summary>The message may be lost, repeated or overtaken. A member can send to itself.</summary>
    public sealed record Send(NodeId To, ReplicaEnvelope Envelope) : FeatureEffect;

    /// <summary>Give this input after the delay. It replaces an earlier one of the same timer.</summary>
    public sealed record StartTimer(TimerElapsed Elapsed, TimeSpan Delay) : FeatureEffect;

    public sealed record CancelTimer(FeatureTimer Timer) : FeatureEffect;

    /// <summary>Propose the entries to the Raft core, and answer with <see cref="AppendEnded"/> before any later input.</summary>
    public sealed record Append(object By, IReadOnlyList<ProposedEntry> Entries) : FeatureEffect;

    public sealed record StepRaft(RaftInput Input) : FeatureEffect;

    /// <summary>Run this beside the state machine, in order with the entries that it has been given.</summary>
    public sealed record AskMachine(MachineRequest Request) : FeatureEffect;

    /// <summary>Give this input to the <see cref="FeatureCore"/> later, as a message of its own.</summary>
    public sealed record Post(IFeatureInput Input) : FeatureEffect;

    public sealed record Answer(FeatureRequest Request, FeatureAnswer Result) : FeatureEffect;

    /// <summary>From now on, the outcome of the request is unknown if the host ends it.</summary>
    public sealed record MayTakeEffect(FeatureRequest Request) : FeatureEffect;

    /// <summary>Restart the node with a new state machine.</summary>
    public sealed record Restart(string Reason) : FeatureEffect;

    /// <summary>A line for the log. On a member, the template starts with the stream and the node, which the host adds.</summary>
    public sealed record WriteLog(int EventId, Severity Severity, string Template, object?[] Arguments) : FeatureEffect;
}
