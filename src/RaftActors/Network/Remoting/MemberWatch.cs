using Akka.Actor;
using Akka.Event;
using Akka.Remote;
using RaftActors.Internal.Diagnostics;
using RaftActors.Internal.Diagnostics.LogLines;
using RaftActors.Internal.Network.Adapter;
using RaftActors.Internal.Network.Frames;
using RaftActors.Internal.Scheduling;
using RaftActors.Remoting;

namespace RaftActors.Internal.Network.Remoting;

/// <summary>
/// Follows Akka.Remote's connections to the members' nodes. It passes each event to the channels that it concerns, renegotiates bundles,
/// and logs once when a node becomes unreachable and once when it returns, with a warning if it stays away.
/// </summary>
/// <remarks>
/// The event stream looks through all its subscribers for each new one, and tells each of them everything: thousands of channels would
/// keep it busy for minutes.
/// </remarks>
[LogCategory("RaftActors.Wire")]
internal sealed class MemberWatch : UntypedActor, IWithTimers
{
    /// <summary>Between two lines about a member that stays away.</summary>
    public static readonly TimeSpan ReminderInterval = TimeSpan.FromMinutes(10);

    private static readonly object WarmUp = new();

    private readonly ILoggingAdapter _log = Context.GetLogger();
    private readonly Dictionary<Address, Neighbour> _neighbours = [];
    private TimeSpan? _firstPeerAt;

    public ITimerScheduler Timers { get; set; } = null!;

    protected override void PreStart()
    {
        RemotingEvents.Subscribe(Context.System, Self);
        Context.System.EventStream.Subscribe(Self, typeof(NodeDown));
    }

    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case Watch watch:
                NeighbourAt(watch.Member).Bundles =
                    watch.Bundler is { } bundler ? new BundleNegotiation(watch.Member, bundler, Context, Timers) : null;
                _firstPeerAt ??= watch.Bundler is null ? null : Context.System.Scheduler.MonotonicClock;
                PostponeWarmUp();
                break;
            case var _ when ReferenceEquals(message, WarmUp):
                FailoverWarmup.Start(failure => LeadershipLogLines.WarmupFailed(_log, failure));
                break;
            case Subscribe subscribe:
                NeighbourAt(subscribe.Member).Add(subscribe.Channel);
                PostponeWarmUp();
                break;
            case Unsubscribe unsubscribe:
                NeighbourAt(unsubscribe.Member).Remove(unsubscribe.Channel);
                break;
            case RemotingLifecycleEvent change:
                OnChange(change);
                break;
            case NodeDown down:
                foreach (IActorRef channel in _neighbours.Where(n => Endpoint.Of(n.Key) == down.Node).SelectMany(n => n.Value.Channels))
                {
                    channel.Tell(down);
                }

                break;
            case StaysAway away:
                LogLines.PeerUnreachable(_log, away.Member, away.Reason, ReminderInterval);
                break;
            case BundleNegotiation due:
                due.Ask();
                break;
            case ActorIdentity { Subject: { } actor, MessageId: long question }:
                _neighbours.GetValueOrDefault(actor.Path.Address)?.Bundles?.OnAnswer(question);
                break;
        }
    }

    private void PostponeWarmUp()
    {
        if (Context.System.Scheduler.MonotonicClock - _firstPeerAt < FailoverWarmup.MaxDelay)
        {
            Timers.StartSingleTimer(WarmUp, WarmUp, FailoverWarmup.Delay);
        }
    }

    private Neighbour NeighbourAt(Address member)
    {
        if (!_neighbours.TryGetValue(member, out Neighbour? neighbour))
        {
            _neighbours[member] = neighbour = new Neighbour();
        }

        return neighbour;
    }

    private void OnChange(RemotingLifecycleEvent change)
    {
        if (RemotingEvents.AddressOf(change) is not { } address || !_neighbours.TryGetValue(address, out Neighbour? neighbour)
            || RemotingEvents.Interpret(change, address) == PeerConnectionChange.None)
        {
            return;
        }

        foreach (IActorRef channel in neighbour.Channels)
        {
            channel.Tell(change);
        }

        // Only a failed outbound connection shows that a node is away: two nodes that connect to each other at once give one connection up.
        if (change is AssociatedEvent)
        {
            Returned(address, neighbour);
        }
        else if (change is AssociationErrorEvent { IsInbound: false } error)
        {
            Missed(address, neighbour, error.Cause);
        }

        neighbour.Renegotiate();
    }

    private void Missed(Address member, Neighbour neighbour, Exception? cause)
    {
        string reason = cause?.GetBaseException().Message.TrimEnd('.') ?? "no reason given";
        TimeSpan now = Context.System.Scheduler.MonotonicClock;
        if (neighbour.Absence is not { } absence)
        {
            neighbour.Absence = (now, now);
            LogLines.PeerAway(_log, member, reason);
            Timers.StartSingleTimer(member, new StaysAway(member, reason), LastingProblem.Grace);
        }
        else if (now - absence.LastLine >= ReminderInterval)
        {
            neighbour.Absence = (absence.Since, now);
            LogLines.PeerStillUnreachable(_log, member, now - absence.Since, reason);
        }
    }

    private void Returned(Address member, Neighbour neighbour)
    {
        if (neighbour.Absence is { } absence)
        {
            neighbour.Absence = null;
            Timers.Cancel(member);
            LogLines.PeerReachable(_log, member, Context.System.Scheduler.MonotonicClock - absence.Since);
        }
    }

    /// <summary>A node that this one talks to, with the bundler of its frames; none for this node itself.</summary>
    public sealed record Watch(Address Member, FrameBundler? Bundler);

    /// <summary>A channel wants to hear of the connections to its member.</summary>
    public sealed record Subscribe(Address Member, IActorRef Channel);

    /// <summary>It does not any more.</summary>
    public sealed record Unsubscribe(Address Member, IActorRef Channel) : IDeadLetterSuppression;

    private sealed record StaysAway(Address Member, string Reason) : INoSerializationVerificationNeeded;

    private sealed class Neighbour
    {
        public HashSet<IActorRef> Channels { get; } = [];

        public BundleNegotiation? Bundles { get; set; }

        /// <summary>Null while the node is not known to be away.</summary>
        public (TimeSpan Since, TimeSpan LastLine)? Absence { get; set; }

        public void Add(IActorRef channel)
        {
            if (Channels.Add(channel) && Channels.Count == 2)
            {
                Renegotiate();
            }
        }

        public void Remove(IActorRef channel)
        {
            if (Channels.Remove(channel) && Channels.Count == 1)
            {
                Renegotiate();
            }
        }

        /// <summary>A single stream has nobody to wait for, and an absent node is asked when it returns.</summary>
        public void Renegotiate() => Bundles?.Restart(isWanted: Channels.Count > 1 && Absence is null);
    }
}
