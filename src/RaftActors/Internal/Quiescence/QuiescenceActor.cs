using Akka.Actor;
using Akka.Event;
using RaftActors.Internal.Clients;
using RaftActors.Internal.Diagnostics;
using RaftActors.Internal.Dispatch;
using RaftActors.Internal.NodeServices;
using RaftActors.Internal.Wire;
using RaftActors.Remoting;

namespace RaftActors.Internal.Quiescence;

/// <summary>
/// Speaks and listens for all members of this node that rest: one frame to each other node takes the place of the heartbeats of all the
/// streams that the two share. Has a timer only while somebody rests.
/// </summary>
internal sealed class QuiescenceActor(NodeEnvironment environment) : UntypedActor, IWithTimers
{
    /// <summary>So many frames may be lost before a node counts as silent.</summary>
    private const int BeatsPerTimeout = 4;

    private static readonly object BeatKey = new();
    private static readonly object Beat = new();

    private readonly Dictionary<(StreamId Stream, NodeId Member), Resting> _resting = [];
    private readonly Dictionary<string, Neighbour> _neighbours = [];
    private readonly ILoggingAdapter _log = Context.GetLogger();
    private TimeSpan _interval = TimeSpan.MaxValue;
    private TimeSpan _lastBeat;

    public ITimerScheduler Timers { get; set; } = null!;

    private TimeSpan Now => environment.Clock.Now;

    public static Props Props(NodeEnvironment environment) =>
        ActorProps.Of(() => new QuiescenceActor(environment)).WithDispatcher(NodeEnvironment.Consensus);

    protected override void OnReceive(object message)
    {
        try
        {
            Handle(message);
        }
        catch (Exception e)
        {
            // A crash of this actor would leave every member that rests without anybody who watches its leader.
            LogLines.NotHandled(_log, e, message.GetType());
        }
    }

    private void Handle(object message)
    {
        switch (message)
        {
            case MemberRests rests:
                Add(rests);
                break;
            case MemberResumes resumes:
                Remove(resumes);
                break;
            case PeerFrame frame:
                Hear(frame);
                break;
            default:
                if (ReferenceEquals(message, Beat))
                {
                    OnBeat();
                }
                else
                {
                    Unhandled(message);
                }

                break;
        }
    }

    private void Add(MemberRests rests)
    {
        StreamLink link = rests.Link;
        Neighbour[] neighbours = [.. rests.Addresses.Select(NeighbourAt)];
        _resting[(link.Id, link.Self)] = new Resting(link, rests.Node, new QuiescenceWatch(rests.Quiesced, Now), neighbours);
        TimeSpan interval = link.Settings.ElectionTimeoutMin / BeatsPerTimeout;
        if (interval < _interval)
        {
            _interval = interval;
            _lastBeat = Now;
            Timers.StartPeriodicTimer(BeatKey, Beat, interval, interval);
        }
    }

    private Neighbour NeighbourAt(string address)
    {
        if (!_neighbours.TryGetValue(address, out Neighbour? neighbour))
        {
            _neighbours[address] = neighbour = new Neighbour(environment.Transport.Connect(address));
        }

        return neighbour;
    }

    private void Remove(MemberResumes resumes)
    {
        (StreamId, NodeId) key = (resumes.Link.Id, resumes.Link.Self);
        if (!_resting.TryGetValue(key, out Resting? resting) || !resting.Node.Equals(resumes.Node))
        {
            return;
        }

        _resting.Remove(key);
        if (_resting.Count == 0)
        {
            _neighbours.Clear();
            _interval = TimeSpan.MaxValue;
            Timers.Cancel(BeatKey);
        }
    }

    private void OnBeat()
    {
        DiscountPause();
        TimeSpan now = Now;
        foreach (Resting resting in _resting.Values)
        {
            StreamLink link = resting.Link;
            for (int i = 0; i < resting.Neighbours.Length; i++)
            {
                resting.Neighbours[i].ToSay.Add(
                    new QuiescentMember(link.Id, link.Self, resting.Watch.Peers[i], link.Status.Identity.Stream, resting.Watch.Term));
            }

            NodeId silent = resting.Watch.FindSilent(now, link.Settings.ElectionTimeoutMin);
            if (!silent.IsNone)
            {
                resting.Node.Tell(new RaftInput.PeerSilent(silent));
            }
        }

        foreach (Neighbour neighbour in _neighbours.Values)
        {
            foreach (PeerFrame frame in QuiescenceBody.Encode(neighbour.ToSay, environment.MaxFrameBytes))
            {
                environment.Traffic.Sent(frame.Bytes.Length);
                neighbour.Connection.Send(frame);
            }

            neighbour.ToSay.Clear();
        }
    }

    /// <summary>A process that stood still, for the garbage collector or a debugger, has heard nobody: that is not the others' fault.</summary>
    private void DiscountPause()
    {
        TimeSpan pause = Now - _lastBeat - _interval;
        _lastBeat = Now;
        if (pause > _interval)
        {
            foreach (Resting resting in _resting.Values)
            {
                resting.Watch.Forgive(pause);
            }
        }
    }

    private void Hear(PeerFrame frame)
    {
        if (!QuiescenceBody.TryDecode(frame, out IReadOnlyList<QuiescentMember> members))
        {
            environment.Traffic.BadFrame();
            return;
        }

        (TimeSpan now, DateTimeOffset date, IActorRef sender) = (Now, environment.Clock.Date, Sender);
        foreach (QuiescentMember member in members)
        {
            // Another cluster may have the same numbers, and another node may have had this address before.
            if (_resting.TryGetValue((member.Stream, member.To), out Resting? resting)
                && resting.Link.Status.Identity.Stream == member.Identity
                && resting.IsAtHome(member.From, sender)
                && resting.Watch.Heard(member.From, member.Term, now))
            {
                resting.Link.Status.Peer(member.From).HeardAt = now;
                resting.Link.Status.Touch(date);
            }
        }
    }

    /// <summary>Another node, with what it is to be told at the next beat.</summary>
    private sealed class Neighbour(IPeerConnection connection)
    {
        public IPeerConnection Connection { get; } = connection;

        public List<QuiescentMember> ToSay { get; } = [];
    }

    /// <summary>A member that rests. Its neighbours are in the order of the watch's peers.</summary>
    private sealed record Resting(StreamLink Link, IActorRef Node, QuiescenceWatch Watch, Neighbour[] Neighbours)
    {
        public bool IsAtHome(NodeId peer, IActorRef sender)
        {
            for (int i = 0; i < Neighbours.Length; i++)
            {
                if (Watch.Peers[i] == peer)
                {
                    return Neighbours[i].Connection.IsPeer(sender);
                }
            }

            return false;
        }
    }
}
