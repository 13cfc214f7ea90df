using Akka.Actor;
using Akka.Event;
using RaftActors.Internal.Diagnostics;
using RaftActors.Internal.Dispatch;
using RaftActors.Internal.Node;
using RaftActors.Internal.Streams;

namespace RaftActors.Internal.Balance;

/// <summary>Looks now and then whether this node leads too many streams (<see cref="LeaderBalance"/>).</summary>
internal sealed class LeaderBalanceActor(RaftStreams streams, NodeEnvironment environment) : UntypedActor, IWithTimers
{
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan NextPortion = TimeSpan.FromSeconds(1);
    private static readonly object Look = new();

    private readonly ILoggingAdapter _log = Context.GetLogger();

    public ITimerScheduler Timers { get; set; } = null!;

    public static Props Props(RaftStreams streams, NodeEnvironment environment) =>
        ActorProps.Of(() => new LeaderBalanceActor(streams, environment)).WithDispatcher(NodeEnvironment.Consensus);

    protected override void PreStart() => Timers.StartPeriodicTimer(Look, Look, Interval);

    protected override void OnReceive(object message)
    {
        if (!ReferenceEquals(message, Look))
        {
            Unhandled(message);
            return;
        }

        Dictionary<StreamLink, RaftStream> all = streams.All.ToDictionary(static s => s.Link);
        IReadOnlyList<(StreamLink Stream, NodeId To)> plan = LeaderBalance.Plan(all.Keys, environment.Clock.Now);
        foreach ((StreamLink stream, NodeId to) in plan)
        {
            // Where it does not come about, the next look finds out.
            _ = all[stream].TransferLeadershipAsync(to);
        }

        if (plan.Count > 0)
        {
            LogLines.LeadersHandedOver(_log, plan.Count);
        }

        if (plan.Count >= LeaderBalance.MostAtOnce)
        {
            // There is more: the node that was up first may have won nearly all elections.
            Timers.StartPeriodicTimer(Look, Look, NextPortion, Interval);
        }
    }
}
