using Akka.Actor;
using Akka.Remote;
using RaftActors.Remoting;

namespace RaftActors.Internal.Wire;

/// <summary>
/// Switches bundles on towards the nodes that share several streams with this one and can read them. A node shows that it can by having
/// this actor: every version answers Akka's <see cref="Identify"/>, where an unknown frame would be logged as a bad one.
/// </summary>
internal sealed class BundlingActor : UntypedActor, IWithTimers
{
    /// <summary>Below <c>/system</c>. Part of the wire format.</summary>
    public const string Name = "raft-bundles";

    // A node's port opens before its extension is there, so a "no" is not final. An older version is asked less and less often.
    private static readonly TimeSpan FirstRetry = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan LongestRetry = TimeSpan.FromSeconds(10);

    private readonly Dictionary<Address, Neighbour> _neighbours = [];

    public ITimerScheduler Timers { get; set; } = null!;

    protected override void PreStart() => RemotingEvents.Subscribe(Context.System, Self);

    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case ChannelsChanged change:
                Count(change);
                break;
            case RemotingLifecycleEvent change when RemotingEvents.AddressOf(change) is { } node
                && RemotingEvents.Interpret(change, node) is var connection and not PeerConnectionChange.None
                && _neighbours.TryGetValue(node, out Neighbour? neighbour):
                // Another version may be there now.
                neighbour.IsAway = change is AssociationErrorEvent { IsInbound: false }
                    || (neighbour.IsAway && connection == PeerConnectionChange.Lost);
                BeginAnew(neighbour);
                break;
            case AskAgain again:
                Ask(again.Neighbour, again.Waited * 2 < LongestRetry ? again.Waited * 2 : LongestRetry);
                break;
            case ActorIdentity { Subject: { } actor, MessageId: long question }
                when _neighbours.TryGetValue(actor.Path.Address, out Neighbour? neighbour) && question == neighbour.Question:
                Timers.Cancel(neighbour);
                neighbour.Bundler.Switch(on: true);
                break;
        }
    }

    private void Count(ChannelsChanged change)
    {
        if (!_neighbours.TryGetValue(change.Node, out Neighbour? neighbour))
        {
            _neighbours[change.Node] = neighbour = new Neighbour(change.Node, change.Bundler);
        }

        bool wasShared = neighbour.IsShared;
        neighbour.Channels += change.By;
        if (neighbour.IsShared != wasShared)
        {
            BeginAnew(neighbour);
        }
    }

    private void BeginAnew(Neighbour neighbour)
    {
        neighbour.Bundler.Switch(on: false);
        neighbour.Question++;
        Timers.Cancel(neighbour);
        if (neighbour.IsShared && !neighbour.IsAway)
        {
            Ask(neighbour, FirstRetry);
        }
    }

    private void Ask(Neighbour neighbour, TimeSpan retry)
    {
        Context.ActorSelection(new RootActorPath(neighbour.Node) / "system" / Name).Tell(new Identify(neighbour.Question));
        Timers.StartSingleTimer(neighbour, new AskAgain(neighbour, retry), retry);
    }

    /// <summary>One stream more or less talks to a node.</summary>
    public sealed record ChannelsChanged(Address Node, FrameBundler Bundler, int By) : Akka.Event.IDeadLetterSuppression;

    private sealed record AskAgain(Neighbour Neighbour, TimeSpan Waited);

    private sealed class Neighbour(Address node, FrameBundler bundler)
    {
        public Address Node => node;

        public FrameBundler Bundler => bundler;

        public int Channels { get; set; }

        /// <summary>A single stream has nobody to wait for.</summary>
        public bool IsShared => Channels > 1;

        /// <summary>No connection could be made: it is asked when there is one.</summary>
        public bool IsAway { get; set; }

        /// <summary>Answers to earlier ones may be from a process that is gone.</summary>
        public long Question { get; set; }
    }
}
