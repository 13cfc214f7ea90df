using Akka.Actor;
using Akka.Event;
using RaftActors.Administration;
using RaftActors.Internal.Client.Published;
using RaftActors.Internal.Client.Requests;
using RaftActors.Internal.Diagnostics;
using RaftActors.Internal.Diagnostics.LogLines;
using RaftActors.Internal.Host.Balance;
using RaftActors.Internal.Host.Deployments;
using RaftActors.Internal.Host.Heartbeats;
using RaftActors.Internal.Members;
using RaftActors.Internal.Members.Node;
using RaftActors.Internal.Members.Replicator;
using RaftActors.Internal.Network.Adapter;
using RaftActors.Internal.Network.Frames;
using RaftActors.Internal.Scheduling;
using RaftActors.Remoting;
using RaftActors.Storage;

namespace RaftActors.Internal.Host;

/// <summary>
/// <c>/user/raft</c>: the one place where frames of all streams arrive, and the parent of all streams. A frame is routed by the ids in its
/// header; what is in it is checked by anyone who gets it.
/// </summary>
[LogCategory("RaftActors.Streams")]
internal sealed class RaftSupervisor : UntypedActor
{
    private readonly RaftStreams _streams;
    private readonly NodeEnvironment _environment;
    private readonly IHostOperations _operations;
    private readonly ILoggingAdapter _log = Context.GetLogger();
    private readonly RateLimitedLog _badFrames;
    private readonly RateLimitedLog _unknown;
    private readonly LastingProblems _missing = new();
    private readonly Dictionary<StreamId, Entry> _entries = [];
    private readonly Dictionary<IActorRef, Entry> _byActor = [];
    private readonly HashSet<string> _keptDispatchers = [];
    private IActorRef? _finalizer;
    private DateTimeOffset _receivedAt;

    public RaftSupervisor(RaftStreams streams, NodeEnvironment environment, IHostOperations operations)
    {
        _streams = streams;
        _environment = environment;
        _operations = operations;
        _badFrames = new RateLimitedLog(environment.Settings.Remoting.LogInterval);
        _unknown = new RateLimitedLog(environment.Settings.Remoting.LogInterval);
    }

    private TimeSpan Now => _environment.Clock.Now;

    public static Props Props(RaftStreams streams, NodeEnvironment environment, IHostOperations operations) =>
        ActorProps.Of(() => new RaftSupervisor(streams, environment, operations)).WithDispatcher(HoconNames.Consensus);

    // A stream's actor handles what happens below it; when it crashes itself, nothing can be trusted any more.
    protected override SupervisorStrategy SupervisorStrategy() => new OneForOneStrategy(_ => Directive.Stop);

    protected override void PreStart()
    {
        Dependencies.Preload();
        Context.ActorOf(ClientGateway.Props(_streams, _environment), RequestBatch.Recipient);
        Context.ActorOf(Akka.Actor.Props.Empty.WithDispatcher(HoconNames.Consensus), RequestBatch.Extensions);
        _streams.Builds.Finalizer = Self;
        _environment.Heartbeats = Context.ActorOf(HeartbeatActor.Props(_environment), "heartbeats");
        TransportAdapter.Of(Context.System)?.Heartbeats = _environment.Heartbeats;
        if (_environment.Settings.BalanceLeaders)
        {
            Context.ActorOf(LeaderBalanceActor.Props(_streams, _environment), "leader-balance");
        }
    }

    protected override void OnReceive(object message)
    {
        try
        {
            Handle(message);
        }
        catch (Exception e)
        {
            // A restart of this actor would restart every stream. One message that cannot be handled is no reason for that.
            LogLines.NotHandled(_log, e, message.GetType());
            TaskCompletionSource? waiting = (message as AddStream)?.Started ?? (message as RemoveStream)?.Stopped;
            waiting?.TrySetException(new RaftActorsException($"The request failed: {e.FullMessage()}", e));
        }
    }

    private void Handle(object message)
    {
        switch (message)
        {
            case PeerFrame frame:
                Receive(frame);
                break;
            case NodeDown:
                Context.System.EventStream.Publish(message);
                break;
            case AddStream add:
                Add(add);
                break;
            case RemoveStream remove:
                Remove(remove);
                break;
            case BeginShutdown:
                foreach (IActorRef stream in _byActor.Keys)
                {
                    stream.Tell(message);
                }

                break;
            case StreamUp up:
                if (_byActor.TryGetValue(Sender, out Entry? entry))
                {
                    entry.Failed = up.Failure is not null;
                    entry.Report(up.Failure);
                }

                break;
            case RestartNeeded needed when _byActor.TryGetValue(Sender, out Entry? failed):
                _streams.Liveness.Fail(failed.Link, needed.Reason);
                break;
            case Terminated terminated:
                Removed(terminated.ActorRef);
                break;
            case IFinalizerMessage:
                // Started on demand: most of the time, no deployment is under way.
                (_finalizer ??= Context.ActorOf(FinalizerActor.Props(_streams, _environment), "finalizer")).Forward(message);
                break;
            case AdminRequest request:
                _ = _operations.ServeAsync(request.Verb, Sender.Path.Address)
                    .PipeTo(Sender, Self, failure: e => new AdminReply(false, [e.GetBaseException().Message]));
                break;
            default:
                Unhandled(message);
                break;
        }
    }

    protected override void PostStop()
    {
        foreach (Entry entry in _byActor.Values)
        {
            entry.Link.Gate.End("the node is shutting down", RefusalCode.Stopping);
            entry.Report(new StreamStartException(entry.Link.Id, "the node is shutting down"));
            entry.Replacement?.Started.TrySetException(new StreamStartException(entry.Link.Id, "the node is shutting down"));
            entry.Stopped();
        }

        _streams.Liveness.End();
        _streams.SupervisorEnded();
    }

    private void Receive(PeerFrame frame)
    {
        _receivedAt = _environment.Clock.Date;
        if (!BundleBody.IsBundle(frame))
        {
            Route(frame);
        }
        else if (BundleBody.TryDecode(frame, out List<PeerFrame>? frames, out string? error))
        {
            frames.ForEach(Route);
        }
        else
        {
            _environment.Traffic.Received(frame.Bytes.Length);
            Refuse(error);
        }
    }

    private void Refuse(string error)
    {
        _environment.Traffic.BadFrame();
        if (_badFrames.MayWrite(Now, out long suppressed))
        {
            LogLines.BadFrame(_log, Sender.Path.Address.ToString(), error, suppressed);
        }
    }

    private void Route(PeerFrame frame)
    {
        if (HeartbeatBody.IsHeartbeat(frame.Bytes.Span))
        {
            _environment.Heartbeats.Forward(frame);
            return;
        }

        _environment.Traffic.Received(frame.Bytes.Length);
        if (!PeerFrameHeader.TryReadRoute(frame.Bytes.Span, out PeerFrameHeader header, out string? error))
        {
            Refuse(error);
            return;
        }

        if (!_entries.TryGetValue(header.Stream, out Entry? entry) || (entry.Next is null && !header.IsFor(entry.Member)))
        {
            Unknown(frame, header);
        }
        else if (entry.Next is null)
        {
            Deliver(frame, header, entry);
        }
        else
        {
            DeliverAmong(frame, header, entry);
        }
    }

    /// <summary>Several members of the stream are here. What a leader sends to all names none of them, and comes once for each: everybody gets all of it, and takes it once.</summary>
    private void DeliverAmong(PeerFrame frame, in PeerFrameHeader header, Entry first)
    {
        bool isForNobody = true;
        for (Entry? entry = first; entry is not null; entry = entry.Next)
        {
            if (header.IsFor(entry.Link.Self) && header.Source != entry.Link.Self)
            {
                isForNobody = false;
                Deliver(frame, header, entry);
            }
        }

        if (isForNobody)
        {
            Unknown(frame, header);
        }
    }

    private void Deliver(PeerFrame frame, in PeerFrameHeader header, Entry entry)
    {
        entry.Status.Touch(_receivedAt);
        if (entry.Gate.Channels is not { } channels)
        {
            // Recovering, or failed: as good as lost, and the protocol lives with loss.
            return;
        }

        if (channels.TryGetValue(header.Source, out IActorRef? channel))
        {
            channel.Tell(new InboundFrame(frame), Sender);
        }
        else if (header.Source != entry.Link.Self && entry.Link.Gate.Node is { } node && MayComeFromStrangers(header.Type)
            && _environment.Transport.AddressOf(Sender) is { } address)
        {
            node.Tell(new StrangerFrame(header.Source, address, frame), Sender);
        }
        else
        {
            Unknown(frame, header);
        }
    }

    // What a leader or candidate says that has joined the stream while this member was away, and what an empty node asks.
    private static bool MayComeFromStrangers(PeerFrameType type) =>
        type is PeerFrameType.RequestVote or PeerFrameType.AppendEntries or PeerFrameType.SnapshotBlock or PeerFrameType.Fragment or PeerFrameType.RecoveryNotice
            or PeerFrameType.Introduction;

    private void Unknown(PeerFrame frame, in PeerFrameHeader header)
    {
        // Answer only what is really a frame, and never an answer of this kind: two nodes must not play ball.
        if (!PeerFrameHeader.TryRead(frame.Bytes, out _, out _, out string? error))
        {
            Refuse(error);
            return;
        }

        _environment.Traffic.UnknownStream();
        if (_missing.Lasts(header.Stream, Now) && _unknown.MayWrite(Now, out long suppressed))
        {
            LogLines.UnknownStream(_log, $"{Sender.Path.Address} (node {header.Source})", header.Stream, header.Destination, suppressed);
        }

        // Whom a frame without a destination was meant for is not known here; the heartbeats are addressed, and are answered.
        if (header.Type != PeerFrameType.UnknownStream && !header.Destination.IsNone)
        {
            PeerFrameHeader answer = new(PeerFrameType.UnknownStream, header.Destination, header.Source, Term.Zero, LogIndex.Zero, false, header.Stream);
            Sender.Tell(PeerFrameHeader.Seal(answer.Allocate(0)));
        }
    }

    private void Add(AddStream add)
    {
        if (Find(add.Link.Id, add.Link.Self) is { } present)
        {
            if (!(present.Failed || present.Link.Gate.HasFailed) || present.Replacement is not null)
            {
                add.Started.TrySetException(new StreamStartException(add.Link.Id, "it is already running"));
                return;
            }

            // Starting a failed stream again is how an operator brings it back.
            present.Replacement = add;
            present.Link.Gate.Stream.Tell(new StopStream());
            return;
        }

        if (_keptDispatchers.Add(add.Link.Settings.StateMachineDispatcher))
        {
            Context.ActorOf(DispatcherKeeper.Props(add.Link.Settings.StateMachineDispatcher));
        }

        add.Link.Gate.IsShuttingDown = _streams.IsShuttingDown;
        Entry entry = new(add.Link, add.Started);
        string name = _entries.TryGetValue(add.Link.Id, out Entry? first) ? $"stream-{add.Link.Id}-{add.Link.Self}" : $"stream-{add.Link.Id}";
        IActorRef stream = Context.ActorOf(StreamActor.Props(add.Link, _environment, _operations), name);
        Context.Watch(stream);
        add.Link.Gate.Stream = stream;
        if (first is null)
        {
            _entries.Add(add.Link.Id, entry);
        }
        else
        {
            (entry.Next, first.Next) = (first.Next, entry);
        }

        _byActor.Add(stream, entry);
        _streams.Liveness.Forget(add.Link);
        _streams.Registered(add.Link);
    }

    private void Remove(RemoveStream remove)
    {
        if (Find(remove.Id, remove.Member) is not { } entry)
        {
            remove.Stopped.TrySetException(new StreamNotFoundException(remove.Id));
            return;
        }

        // The stop waits for a state machine that is still loading its snapshot. Whoever waits for the start need not.
        entry.Report(new StreamStartException(remove.Id, "it was stopped"));
        entry.WaitForStop(remove.Stopped);
        entry.Link.Gate.Stream.Tell(new StopStream());
    }

    private void Removed(IActorRef actor)
    {
        if (!_byActor.Remove(actor, out Entry? entry))
        {
            return;
        }

        StreamId id = entry.Link.Id;
        Forget(id, entry);
        entry.Link.Gate.End("the stream has stopped", RefusalCode.Stopping);
        _streams.Unregistered(entry.Link);
        if (entry.Link.Gate.IsStopping)
        {
            _streams.Liveness.Forget(entry.Link);
        }
        else
        {
            _streams.Liveness.Fail(entry.Link, "its actor ended unexpectedly");
        }

        entry.Report(new StreamStartException(id, "it was stopped"));
        entry.Stopped();
        if (entry.Replacement is { } replacement)
        {
            Add(replacement);
        }
    }

    /// <summary>A member that runs here; the first of the stream when none is named.</summary>
    private Entry? Find(StreamId stream, NodeId member)
    {
        _entries.TryGetValue(stream, out Entry? entry);
        while (entry is not null && !member.IsNone && entry.Link.Self != member)
        {
            entry = entry.Next;
        }

        return entry;
    }

    private void Forget(StreamId id, Entry gone)
    {
        Entry first = _entries[id];
        if (first != gone)
        {
            while (first.Next != gone)
            {
                first = first.Next!;
            }

            first.Next = gone.Next;
        }
        else if (gone.Next is { } next)
        {
            _entries[id] = next;
        }
        else
        {
            _entries.Remove(id);
        }
    }

    private sealed class Entry(StreamLink link, TaskCompletionSource started)
    {
        private readonly List<TaskCompletionSource> _stops = [];

        public StreamLink Link { get; } = link;

        // Every frame needs these, and with many streams each reference that is followed is a cache miss.
        public NodeId Member { get; } = link.Self;

        public PublishedStatus Status { get; } = link.Status;

        public RequestGate Gate { get; } = link.Gate;

        /// <summary>Another member of the same stream here; null, as nearly always, for none.</summary>
        public Entry? Next { get; set; }

        public bool Failed { get; set; }

        public AddStream? Replacement { get; set; }

        public void Report(RaftActorsException? failure)
        {
            if (failure is null)
            {
                started.TrySetResult();
            }
            else
            {
                started.TrySetException(failure);
            }
        }

        public void WaitForStop(TaskCompletionSource stopped) => _stops.Add(stopped);

        public void Stopped()
        {
            foreach (TaskCompletionSource stop in _stops)
            {
                stop.TrySetResult();
            }
        }
    }
}
