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
/// The actor <c>/user/raft</c>: the parent of all streams of a node, and the one address at which all their frames arrive. It starts and
/// stops streams, and routes each frame by the ids in its header. The recipient verifies the frame's content.
/// </summary>
[LogCategory("RaftActors.Streams")]
internal sealed class RaftSupervisor : UntypedActor
{
    /// <summary>The node's Akka extension, which this actor tells about the streams that run and about faults.</summary>
    private readonly RaftStreams _streams;

    /// <summary>What all streams of this node share, such as the settings, the transport and the clock.</summary>
    private readonly NodeEnvironment _environment;

    /// <summary>Serves operators' requests, and is passed on to each stream's actor.</summary>
    private readonly IHostOperations _operations;

    private readonly ILoggingAdapter _log = Context.GetLogger();

    /// <summary>Limits how often an invalid frame is logged.</summary>
    private readonly RateLimitedLog _badFrameLog;

    /// <summary>Limits how often a frame for a stream that does not run here is logged.</summary>
    private readonly RateLimitedLog _unknownStreamLog;

    /// <summary>
    /// Tracks for how long frames have been arriving for each stream that does not run here. That is logged only if it lasts.
    /// </summary>
    private readonly LastingProblems _missingStreams = new();

    /// <summary>
    /// The member that runs here for each stream. If this node runs several members of one stream, this is the first, and the others are
    /// linked through <c>Next</c>.
    /// </summary>
    private readonly Dictionary<StreamId, HostedMember> _byStream = [];

    /// <summary>
    /// All members that run here, by their <see cref="StreamActor"/>, to identify the sender of a report or of a <c>Terminated</c>.
    /// </summary>
    private readonly Dictionary<IActorRef, HostedMember> _byActor = [];

    /// <summary>
    /// The ids of the state machine dispatchers on which an idle <see cref="DispatcherKeeper"/> actor has been started. Akka ends a
    /// dispatcher's threads when its last actor stops; the keeper prevents that while a stream restarts.
    /// </summary>
    private readonly HashSet<string> _keptDispatchers = [];

    /// <summary>
    /// The actor that finalizes deployments: it makes a new build of the application binding once all nodes run it. Null until the first
    /// message for it arrives.
    /// </summary>
    private IActorRef? _finalizer;

    /// <summary>
    /// The date at which the current frame or bundle arrived. It is read once for a whole bundle, and recorded as each recipient's last
    /// contact with a peer.
    /// </summary>
    private DateTimeOffset _receivedAt;

    /// <summary>Creates the supervisor of a node, without streams. Those are started later, each by an <c>AddStream</c> message.</summary>
    public RaftSupervisor(RaftStreams streams, NodeEnvironment environment, IHostOperations operations)
    {
        _streams = streams;
        _environment = environment;
        _operations = operations;
        _badFrameLog = new RateLimitedLog(environment.Settings.Remoting.LogInterval);
        _unknownStreamLog = new RateLimitedLog(environment.Settings.Remoting.LogInterval);
    }

    private TimeSpan Now => _environment.Clock.Now;

    /// <summary>The props of the supervisor, which runs on the consensus dispatcher.</summary>
    public static Props Props(RaftStreams streams, NodeEnvironment environment, IHostOperations operations) =>
        ActorProps.Of(() => new RaftSupervisor(streams, environment, operations)).WithDispatcher(HoconNames.Consensus);

    /// <summary>
    /// Stops a child that throws. A stream's actor handles the failures below it, so if it crashes itself, its state can no longer be
    /// trusted.
    /// </summary>
    protected override SupervisorStrategy SupervisorStrategy() => new OneForOneStrategy(_ => Directive.Stop);

    /// <summary>
    /// Starts the children that exist once on a node: the gateway for remote clients, the heartbeat actor, and the leader balancer if it is
    /// enabled. An empty actor under a fixed name shows remote clients that this release reads their newer requests.
    /// </summary>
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

    /// <summary>
    /// Handles a message, and catches any exception, because a restart of this actor would restart every stream. If the message was a
    /// request to start or stop a stream, its caller gets the failure.
    /// </summary>
    protected override void OnReceive(object message)
    {
        try
        {
            Handle(message);
        }
        catch (Exception e)
        {
            LogLines.NotHandled(_log, e, message.GetType());
            TaskCompletionSource? waiting = (message as AddStream)?.Started ?? (message as RemoveStream)?.Stopped;
            waiting?.TrySetException(new RaftActorsException($"The request failed: {e.FullMessage()}", e));
        }
    }

    /// <summary>
    /// Dispatches one message: a peer's frame, a request to start or stop a stream, a stream's report, or an operator's request.
    /// </summary>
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
                if (_byActor.TryGetValue(Sender, out HostedMember? member))
                {
                    member.HasFailed = up.Failure is not null;
                    member.CompleteStart(up.Failure);
                }

                break;
            case RestartNeeded needed when _byActor.TryGetValue(Sender, out HostedMember? failed):
                _streams.Liveness.Fail(failed.Link, needed.Reason);
                break;
            case Terminated terminated:
                OnStreamTerminated(terminated.ActorRef);
                break;
            case IFinalizerMessage:
                // Started on demand: most of the time, no deployment is under way.
                _finalizer ??= Context.ActorOf(FinalizerActor.Props(_streams, _environment), "finalizer");
                _finalizer.Forward(message);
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

    /// <summary>
    /// Makes all streams refuse further requests, fails the starts and completes the stops that callers still wait for, and records that
    /// the supervisor has ended.
    /// </summary>
    protected override void PostStop()
    {
        foreach (HostedMember member in _byActor.Values)
        {
            member.Link.Gate.End("the node is shutting down", RefusalCode.Stopping);
            member.CompleteStart(new StreamStartException(member.Link.Id, "the node is shutting down"));
            member.Replacement?.Started.TrySetException(new StreamStartException(member.Link.Id, "the node is shutting down"));
            member.CompleteStops();
        }

        _streams.Liveness.End();
        _streams.SupervisorEnded();
    }

    /// <summary>
    /// Routes a frame from another node to its recipient. A bundle, which packs several frames into one, is unpacked first, and is rejected
    /// if it cannot be decoded.
    /// </summary>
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
            RejectFrame(error);
        }
    }

    /// <summary>Counts an invalid frame, and logs what is wrong with it at a limited rate. The sender gets no answer.</summary>
    private void RejectFrame(string error)
    {
        _environment.Traffic.BadFrame();
        if (_badFrameLog.MayWrite(Now, out long suppressed))
        {
            LogLines.BadFrame(_log, Sender.Path.Address.ToString(), error, suppressed);
        }
    }

    /// <summary>
    /// Passes a frame to its recipient: a node heartbeat to the heartbeat actor, and any other to the local member that its header names.
    /// Only the header's route is read here.
    /// </summary>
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
            RejectFrame(error);
            return;
        }

        if (!_byStream.TryGetValue(header.Stream, out HostedMember? member))
        {
            OnUnroutable(frame, header);
        }
        else if (member.Next is not null)
        {
            DeliverToEach(frame, header, member);
        }
        else if (header.IsFor(member.Self))
        {
            Deliver(frame, header, member);
        }
        else
        {
            OnUnroutable(frame, header);
        }
    }

    /// <summary>
    /// Delivers a frame when several members of its stream run on this node: to each that it is for, except its sender. A leader's shared
    /// append names no destination and arrives once for each member, so each gets all copies, and ignores the duplicates.
    /// </summary>
    private void DeliverToEach(PeerFrame frame, in PeerFrameHeader header, HostedMember first)
    {
        bool isForNobody = true;
        for (HostedMember? member = first; member is not null; member = member.Next)
        {
            if (header.IsFor(member.Link.Self) && header.Source != member.Link.Self)
            {
                isForNobody = false;
                Deliver(frame, header, member);
            }
        }

        if (isForNobody)
        {
            OnUnroutable(frame, header);
        }
    }

    /// <summary>
    /// Gives a frame to the local member's channel, the actor that handles its traffic with the sender. A frame from an unknown sender goes
    /// to the member's node actor if its type may come from one, and is otherwise unroutable. A frame is dropped while the member is
    /// recovering or has failed.
    /// </summary>
    private void Deliver(PeerFrame frame, in PeerFrameHeader header, HostedMember member)
    {
        member.Status.Touch(_receivedAt);
        if (member.Gate.Channels is not { } channels)
        {
            // The protocol tolerates lost frames.
            return;
        }

        if (channels.TryGetValue(header.Source, out IActorRef? channel))
        {
            channel.Tell(new InboundFrame(frame), Sender);
            return;
        }

        bool mayOpenChannel = header.Source != member.Link.Self && MayComeFromStrangers(header.Type);
        if (mayOpenChannel && member.Link.Gate.Node is { } node && _environment.Transport.AddressOf(Sender) is { } address)
        {
            node.Tell(new StrangerFrame(header.Source, address, frame), Sender);
        }
        else
        {
            OnUnroutable(frame, header);
        }
    }

    /// <summary>
    /// True for the frame types that are accepted from a node which the member does not know: those of a leader or candidate that has
    /// joined while the member was away, and those with which an empty node introduces itself.
    /// </summary>
    private static bool MayComeFromStrangers(PeerFrameType type) =>
        type is PeerFrameType.RequestVote or PeerFrameType.AppendEntries or PeerFrameType.SnapshotBlock or PeerFrameType.Fragment
            or PeerFrameType.RecoveryNotice or PeerFrameType.Introduction;

    /// <summary>
    /// Handles a frame that no local member takes: counts it, logs it if that persists, and tells the sender that the stream is unknown
    /// here. An invalid frame is rejected without an answer.
    /// </summary>
    private void OnUnroutable(PeerFrame frame, in PeerFrameHeader header)
    {
        if (!PeerFrameHeader.TryRead(frame.Bytes, out _, out _, out string? error))
        {
            RejectFrame(error);
            return;
        }

        _environment.Traffic.UnknownStream();
        if (_missingStreams.Lasts(header.Stream, Now) && _unknownStreamLog.MayWrite(Now, out long suppressed))
        {
            LogLines.UnknownStream(_log, $"{Sender.Path.Address} (node {header.Source})", header.Stream, header.Destination, suppressed);
        }

        // Such an answer is never answered, or two nodes would exchange them forever. Nor is a frame without a destination, since the
        // answer must name that member. The same leader's heartbeats do name it, and are answered.
        if (header.Type != PeerFrameType.UnknownStream && !header.Destination.IsNone)
        {
            PeerFrameHeader answer = new(
                PeerFrameType.UnknownStream, header.Destination, header.Source, Term.Zero, LogIndex.Zero, false, header.Stream);
            Sender.Tell(PeerFrameHeader.Seal(answer.Allocate(0)));
        }
    }

    /// <summary>
    /// Handles a request to start a member. If that member runs already, the request fails. If it is there but has failed, it is stopped
    /// first, and the new one starts when its actor has terminated.
    /// </summary>
    private void Add(AddStream add)
    {
        if (Find(add.Link.Id, add.Link.Self) is not { } present)
        {
            StartMember(add);
            return;
        }

        bool hasFailed = present.HasFailed || present.Link.Gate.HasFailed;
        if (!hasFailed || present.Replacement is not null)
        {
            add.Started.TrySetException(new StreamStartException(add.Link.Id, "it is already running"));
            return;
        }

        // Starting a failed stream again is how an operator brings it back.
        present.Replacement = add;
        present.Link.Gate.Stream.Tell(new StopStream());
    }

    /// <summary>
    /// Starts the <see cref="StreamActor"/> of a member that does not run here yet, and registers the member so that frames and clients
    /// find it.
    /// </summary>
    private void StartMember(AddStream add)
    {
        StreamLink link = add.Link;
        bool isNewDispatcher = _keptDispatchers.Add(link.Settings.StateMachineDispatcher);
        if (isNewDispatcher)
        {
            Context.ActorOf(DispatcherKeeper.Props(link.Settings.StateMachineDispatcher));
        }

        link.Gate.IsShuttingDown = _streams.IsShuttingDown;
        HostedMember member = new(link, add.Started);
        HostedMember? first = _byStream.GetValueOrDefault(link.Id);
        string name = first is null ? $"stream-{link.Id}" : $"stream-{link.Id}-{link.Self}";
        IActorRef stream = Context.ActorOf(StreamActor.Props(link, _environment, _operations), name);
        Context.Watch(stream);
        link.Gate.Stream = stream;
        if (first is null)
        {
            _byStream.Add(link.Id, member);
        }
        else
        {
            member.Next = first.Next;
            first.Next = member;
        }

        _byActor.Add(stream, member);
        _streams.Liveness.Forget(link);
        _streams.Registered(link);
    }

    /// <summary>
    /// Handles a request to stop a member: tells its actor to stop gracefully. The request completes when that actor has terminated, and
    /// fails if no such member runs here.
    /// </summary>
    private void Remove(RemoveStream remove)
    {
        if (Find(remove.Id, remove.Member) is not { } member)
        {
            remove.Stopped.TrySetException(new StreamNotFoundException(remove.Id));
            return;
        }

        // The stop waits for a state machine that is still loading its snapshot. Whoever waits for the start need not.
        member.CompleteStart(new StreamStartException(remove.Id, "it was stopped"));
        member.AddStopWaiter(remove.Stopped);
        member.Link.Gate.Stream.Tell(new StopStream());
    }

    /// <summary>
    /// Unregisters a member whose actor has terminated, and completes the starts and stops that wait for it. An end that nobody asked for
    /// is recorded as a fault of the node. A replacement that was waiting is started.
    /// </summary>
    private void OnStreamTerminated(IActorRef actor)
    {
        if (!_byActor.Remove(actor, out HostedMember? member))
        {
            return;
        }

        StreamId id = member.Link.Id;
        Unlink(id, member);
        member.Link.Gate.End("the stream has stopped", RefusalCode.Stopping);
        _streams.Unregistered(member.Link);
        if (member.Link.Gate.IsStopping)
        {
            _streams.Liveness.Forget(member.Link);
        }
        else
        {
            _streams.Liveness.Fail(member.Link, "its actor ended unexpectedly");
        }

        member.CompleteStart(new StreamStartException(id, "it was stopped"));
        member.CompleteStops();
        if (member.Replacement is { } replacement)
        {
            Add(replacement);
        }
    }

    /// <summary>
    /// Finds the local member of a stream with this id, or the stream's first local member if the id is <c>None</c>. Null if there is none.
    /// </summary>
    private HostedMember? Find(StreamId stream, NodeId id)
    {
        _byStream.TryGetValue(stream, out HostedMember? member);
        while (member is not null && !id.IsNone && member.Link.Self != id)
        {
            member = member.Next;
        }

        return member;
    }

    /// <summary>
    /// Removes a member from the linked list of its stream's local members, and the stream itself if that was its last member.
    /// </summary>
    private void Unlink(StreamId id, HostedMember gone)
    {
        HostedMember first = _byStream[id];
        if (first != gone)
        {
            HostedMember previous = first;
            while (previous.Next != gone)
            {
                previous = previous.Next!;
            }

            previous.Next = gone.Next;
        }
        else if (gone.Next is { } next)
        {
            _byStream[id] = next;
        }
        else
        {
            _byStream.Remove(id);
        }
    }

    /// <summary>The supervisor's record of one member that runs on this node, with the callers that wait for its start or stop.</summary>
    private sealed class HostedMember(StreamLink link, TaskCompletionSource started)
    {
        /// <summary>The callers that have asked to stop this member, and wait until its actor has terminated.</summary>
        private readonly List<TaskCompletionSource> _stopWaiters = [];

        /// <summary>
        /// What the member's actors share: the stream's definition and settings, its request gate and its published status.
        /// </summary>
        public StreamLink Link { get; } = link;

        /// <summary>
        /// The member's id. It is copied from the link because every frame needs it, and with many streams, each reference that is
        /// followed is a cache miss.
        /// </summary>
        public NodeId Self { get; } = link.Self;

        /// <summary>
        /// The member's published status, in which each frame records the contact with a peer. Copied from the link to save a cache miss.
        /// </summary>
        public PublishedStatus Status { get; } = link.Status;

        /// <summary>
        /// The entry point for the member's requests, which also has the channel actors that its peers' frames go to. Copied from the link
        /// to save a cache miss for each frame.
        /// </summary>
        public RequestGate Gate { get; } = link.Gate;

        /// <summary>The next member of the same stream on this node; null if there is none, as nearly always.</summary>
        public HostedMember? Next { get; set; }

        /// <summary>True if the member's actor has reported that it could not start. A new request to start it then replaces it.</summary>
        public bool HasFailed { get; set; }

        /// <summary>The request that starts this failed member again once its actor has terminated; null if there is none.</summary>
        public AddStream? Replacement { get; set; }

        /// <summary>
        /// Completes the task of the caller that started this member: successfully if <paramref name="failure"/> is null, and otherwise
        /// with that exception. Only the first call has an effect.
        /// </summary>
        public void CompleteStart(RaftActorsException? failure)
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

        /// <summary>Registers a caller's task, to be completed when this member's actor has terminated.</summary>
        public void AddStopWaiter(TaskCompletionSource stopped) => _stopWaiters.Add(stopped);

        /// <summary>Tells all callers that wait for this member's stop that it has stopped.</summary>
        public void CompleteStops()
        {
            foreach (TaskCompletionSource stop in _stopWaiters)
            {
                stop.TrySetResult();
            }
        }
    }
}
