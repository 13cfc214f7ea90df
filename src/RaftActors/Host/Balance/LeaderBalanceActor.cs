using Akka.Actor;
using Akka.Event;
using RaftActors.Internal.Client.Requests;
using RaftActors.Internal.Diagnostics;
using RaftActors.Internal.Diagnostics.LogLines;
using RaftActors.Internal.Members;
using RaftActors.Internal.Scheduling;

namespace RaftActors.Internal.Host.Balance;

/// <summary>Looks now and then whether this node leads too many streams (<see cref="LeaderBalance"/>).</summary>
[LogCategory("RaftActors.Balance")]
internal sealed class LeaderBalanceActor(RaftStreams streams, NodeEnvironment environment) : UntypedActor, IWithTimers
{
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan NextPortion = TimeSpan.FromSeconds(1);
    private static readonly object Look = new();

    private readonly ILoggingAdapter _log = Context.GetLogger();
    private readonly HashSet<StreamId> _declined = [];
    private int _planned;
    private int _open;
    private int _moved;

    public ITimerScheduler Timers { get; set; } = null!;

    public static Props Props(RaftStreams streams, NodeEnvironment environment) =>
        ActorProps.Of(() => new LeaderBalanceActor(streams, environment)).WithDispatcher(HoconNames.Consensus);

    protected override void PreStart() => Timers.StartPeriodicTimer(Look, Look, Interval);

    protected override void OnReceive(object message)
    {
        if (ReferenceEquals(message, Look))
        {
            Begin();
        }
        else if (message is TransferEnded ended)
        {
            End(ended);
        }
        else
        {
            Unhandled(message);
        }
    }

    private void Begin()
    {
        if (_open > 0)
        {
            return;
        }

        // Streams whose transfer was declined come last, or they would keep the others from moving.
        IEnumerable<StreamLink> links =
            streams.All.Select(static s => s.Link).OrderBy(link => (_declined.Contains(link.Id), link.Id.Value));
        IReadOnlyList<(StreamLink Stream, NodeId To)> plan = LeaderBalance.Plan(links, environment.Clock.Now);
        if (plan.Count == 0)
        {
            _declined.Clear();
        }

        (_open, _planned, _moved) = (plan.Count, plan.Count, 0);
        IActorRef self = Self;
        foreach ((StreamLink stream, NodeId to) in plan)
        {
            stream.Gate.Submit(new PendingTransferRequest(to, stream.Settings.ElectionTimeoutMin)
            {
                IsOptional = true,
                Deadline = environment.Clock.Now + stream.Settings.ElectionTimeoutMin + stream.Settings.LongestSilence,
                OnAnswer = answer => self.Tell(new TransferEnded(stream.Id, answer is LeadershipTransferred)),
            });
        }
    }

    private void End(TransferEnded ended)
    {
        _moved += ended.HasMoved ? 1 : 0;
        _ = ended.HasMoved ? _declined.Remove(ended.Stream) : _declined.Add(ended.Stream);
        if (--_open > 0 || _moved == 0)
        {
            return;
        }

        LogLines.LeadersHandedOver(_log, _moved);
        if (_planned >= LeaderBalance.MaxAtOnce)
        {
            // There is more: the node that was up first may have won nearly all elections.
            Timers.StartPeriodicTimer(Look, Look, NextPortion, Interval);
        }
    }

    private sealed record TransferEnded(StreamId Stream, bool HasMoved);
}
