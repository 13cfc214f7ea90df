using Akka.Actor;
using Akka.Event;
using RaftActors.Configuration;
using RaftActors.Features;
using RaftActors.Features.Messaging;
using RaftActors.Features.Rebuilds;
using RaftActors.Internal.Client.Published;
using RaftActors.Internal.Client.Requests;
using RaftActors.Internal.Diagnostics;
using RaftActors.Internal.Diagnostics.LogLines;
using RaftActors.Internal.Members.FsmCaller;
using RaftActors.Internal.Members.Snapshots;
using RaftActors.Internal.Network.Frames;
using RaftActors.Internal.Scheduling;
using RaftActors.Remoting;

namespace RaftActors.Internal.Members.Replicator;

/// <summary>
/// Handles a member's traffic with one peer. It encodes, fragments and sends the node's messages, and verifies, reassembles and decodes the
/// peer's frames. Its state may be lost in a restart, because the protocol sends again. During steady replication, its
/// <see cref="PeerChannel"/> bypasses it.
/// </summary>
/// <remarks>
/// One long class, because what it receives decides how it sends: the peer's abilities, the acknowledgements of fragments, and whether it
/// may be bypassed.
/// </remarks>
[LogCategory("RaftActors.Peers")]
internal sealed class ReplicatorActor : UntypedActor, IWithTimers
{
    /// <summary>The key of the timer that runs while frames wait for the peer to acknowledge fragments.</summary>
    private static readonly object FragmentTimerKey = new();

    /// <summary>
    /// The message of the fragment timer: the peer has acknowledged no fragment of a large frame for two election timeouts. The queued
    /// frames are then dropped, and the core sends again.
    /// </summary>
    private static readonly object FragmentsTimedOut = new();

    /// <summary>The local member's stream: its ids, its settings and its published status.</summary>
    private readonly StreamLink _link;

    /// <summary>The member that this actor exchanges frames with.</summary>
    private readonly NodeId _peer;

    /// <summary>What all streams of this node share, such as the transport, the clock and the traffic counters.</summary>
    private readonly NodeEnvironment _environment;

    /// <summary>This actor's connection to the peer's address. It sends frames, and reports when the connection opens or breaks.</summary>
    private readonly IPeerConnection _connection;

    /// <summary>
    /// The node's settings for traffic between nodes, such as the limits on fragments and the pause after a broken connection.
    /// </summary>
    private readonly RemotingSettings _settings;

    /// <summary>Reassembles the large frames that the peer sends in fragments.</summary>
    private readonly FragmentAssembler _assembler;

    /// <summary>
    /// What is known about the peer and outlives this actor: when it was last heard, and which of its proposals and messages were seen.
    /// </summary>
    private readonly PeerMemory _memory;

    /// <summary>
    /// The reference through which others reach this actor. After each message, this actor tells it whether it may be bypassed.
    /// </summary>
    private readonly PeerChannel _channel;

    /// <summary>The outgoing frames. It limits the fragments in flight, and queues the frames that must not overtake them.</summary>
    private readonly OutgoingFrames<PeerFrame> _frames;

    /// <summary>Handles the frames of proposals that are forwarded to or from the peer, and their answers.</summary>
    private readonly ProposalForwarder _forwarder;

    /// <summary>Limits how often an invalid frame from the peer is logged.</summary>
    private readonly RateLimitedLog _badFrameLog;

    /// <summary>Limits how often it is logged that the peer's node does not run this stream.</summary>
    private readonly RateLimitedLog _missingStreamLog;

    /// <summary>
    /// Tracks how long the peer's node has been answering that it does not run this stream. That is logged only if it lasts.
    /// </summary>
    private readonly LastingProblem _missingStream = new();

    private readonly ILoggingAdapter _log;

    /// <summary>
    /// A random positive number that identifies this start of the actor in its replies to appends. When it changes, the leader knows that
    /// this member may have restarted, perhaps with another build.
    /// </summary>
    private readonly int _ownRun;

    /// <summary>
    /// The sender of the peer's latest valid frame, which was verified to be at the peer's address. Only frames of this sender may bypass
    /// this actor. Null until a frame arrives, and after the connection has broken.
    /// </summary>
    private IActorRef? _peerSender;

    /// <summary>
    /// The facts about the peer under which the channel was last allowed to send and receive appends without this actor. The object is
    /// reused while they hold, so that a message does not allocate a new one.
    /// </summary>
    private PeerChannel.Bypass? _bypass;

    /// <summary>
    /// The term and the run number in the peer's latest accepted reply to an append. The run is a random number that changes when the peer
    /// restarts. A change is reported to the node as <see cref="PeerSeen"/>. After a broken connection the run is -1, so the next reply
    /// counts as a change.
    /// </summary>
    private (Term Term, int Run) _peerRun;

    /// <summary>
    /// The id of the next frame that is split into fragments, by which the peer reassembles it. Counts up from a random number.
    /// </summary>
    private ulong _nextFragmentedId;

    /// <summary>
    /// The token of the application's next message to the peer, by which the peer drops duplicates. Counts up from a random number.
    /// </summary>
    private ulong _nextUserToken;

    /// <summary>
    /// Until this time, appends with entries and traces are dropped, because the connection has just broken and they would only pile up in
    /// the transport. Heartbeats are still sent.
    /// </summary>
    private TimeSpan _entriesPausedUntil;

    /// <summary>
    /// Whether the connection counts as open. While it is false, the peer's next frame or an opened connection makes this actor report the
    /// peer as reachable. True at the first start, and false after a restart.
    /// </summary>
    private bool _isConnected = true;

    /// <summary>
    /// Connects to the peer's address, and creates the helpers for fragments and forwarded proposals. The counters start at random numbers,
    /// so that the peer does not confuse them with those of an earlier run.
    /// </summary>
    public ReplicatorActor(StreamLink link, Member peer, NodeEnvironment environment, PeerChannel channel)
    {
        _channel = channel;
        _link = link;
        _log = StreamLog.Of(Context, link.Definition);
        _peer = peer.Id;
        _environment = environment;
        _nextFragmentedId = environment.Randomness.Next();
        _nextUserToken = environment.Randomness.Next();
        _ownRun = (int)(_nextUserToken >> 33) | 1;
        _memory = link.Status.Peer(peer.Id);
        _settings = environment.Settings.Remoting;
        _connection = environment.Transport.Connect(peer.Address);
        FragmentWindow window = new(FragmentWindow.Burst, _settings.FragmentsInFlight);
        _frames = new(window, Transmit, () => Now, _settings.MaxUnfinishedMessages);
        PeersProposals proposals = new(_memory.Proposals, link.Settings.MaxBatchBytes, environment.MaxFrameBytes);
        _forwarder = new ProposalForwarder(link, peer.Id, proposals, Self, Context.Parent, Send);
        _assembler = new FragmentAssembler(_settings.MaxAssembledBytes, _settings.MaxUnfinishedMessages);
        _badFrameLog = new RateLimitedLog(_settings.LogInterval);
        _missingStreamLog = new RateLimitedLog(_settings.LogInterval);
    }

    public ITimerScheduler Timers { get; set; } = null!;

    /// <summary>The identities of this member and its stream, which outgoing frames carry so that the peer can tell who speaks.</summary>
    private FrameIdentity Identity => _link.Status.Identity;

    private TimeSpan Now => _environment.Clock.Now;

    /// <summary>
    /// The largest size that a peer's frame may have after decompression. It bounds the memory that a peer can make this member allocate.
    /// </summary>
    private int MaxPlainBytes => Math.Max(_settings.MaxAssembledBytes, _environment.MaxFrameBytes);

    /// <summary>The props of the replicator for one peer, which runs on the consensus dispatcher.</summary>
    public static Props Props(StreamLink link, Member peer, NodeEnvironment environment, PeerChannel channel) =>
        ActorProps.Of(() => new ReplicatorActor(link, peer, environment, channel)).WithDispatcher(HoconNames.Consensus);

    /// <summary>Subscribes to changes of the connection, and resets the budget of the application's outgoing messages.</summary>
    protected override void PreStart()
    {
        // Messages that the previous replicator had not sent are lost, and must no longer count against the budget.
        _memory.RenewOutgoing();
        _connection.Subscribe(Self);
    }

    /// <summary>Forbids the channel to bypass this actor, and unsubscribes from the connection. Also runs before a restart.</summary>
    protected override void PostStop()
    {
        _channel.Allow(null);
        _connection.Unsubscribe(Self);
    }

    /// <summary>
    /// Puts the unsent answers to the peer's proposals back into the mailbox, which survives the restart, and gives up the queued frames.
    /// </summary>
    protected override void PreRestart(Exception reason, object message)
    {
        _forwarder.RequeueAnswers();
        _frames.Clear();
        base.PreRestart(reason, message);
    }

    /// <summary>Tells the core that frames may have been lost in the restart, so that it sends them again.</summary>
    protected override void PostRestart(Exception reason)
    {
        base.PostRestart(reason);

        // The node may last have heard that the connection is lost, so the peer's next frame must be reported.
        _isConnected = false;
        Context.Parent.Tell(new RaftInput.PeerUnreachable(_peer));
    }

    /// <summary>
    /// Handles a message, and then tells the channel whether later ones may bypass this actor. If the message throws, they may not.
    /// Messages that came through the channel are wrapped, and are counted as handled only after that, so that nothing overtakes them.
    /// </summary>
    protected override void OnReceive(object message)
    {
        PeerChannel.Queued? queued = message as PeerChannel.Queued;
        PeerChannel.Bypass? bypass = null;
        try
        {
            Handle(queued?.Message ?? message);
            bypass = CurrentBypass();
        }
        finally
        {
            _channel.Allow(bypass);
            if (queued is not null)
            {
                _channel.OnHandled();
            }
        }
    }

    /// <summary>
    /// Returns the conditions under which the channel may bypass this actor. Null if it may not: the connection is broken, frames are
    /// queued that must not be overtaken, or the peer has not been heard yet.
    /// </summary>
    private PeerChannel.Bypass? CurrentBypass()
    {
        if (!_isConnected || _frames.AreWaiting || _peerSender is null || !_memory.HasSpoken)
        {
            return null;
        }

        if (_bypass is null || _bypass.PeerRun != _peerRun || !_bypass.Sender.Equals(_peerSender))
        {
            _bypass = new PeerChannel.Bypass(_peerSender, _peerRun, _ownRun);
        }

        return _bypass;
    }

    /// <summary>
    /// Dispatches one message: a frame from the peer is verified and decoded, and a message of the node is encoded and sent. Anything
    /// unknown is taken for an event of the connection.
    /// </summary>
    private void Handle(object message)
    {
        switch (message)
        {
            case InboundFrame inbound:
                Receive(inbound.Frame);
                break;
            case AppendEntries { Batches.Count: > 0 } append:
                SendAppend(append, shared: null);
                break;
            case AppendToAll append:
                SendAppend(append.Append, _memory.HasSpoken ? append.Frame : null);
                break;
            case AppendEntriesReply reply:
                Send(PeerBody.EncodeWithAbilities(reply, _link.Id, _link.Self, _peer, Identity, _ownRun), FrameLane.Free);
                break;
            case ReplicaEnvelope envelope:
                Send(ReplicaBody.Encode(envelope, _link.Id, _peer, Identity.OfStream), FrameLane.Free);
                break;
            case PeerMessage peerMessage:
                Send(PeerBody.Encode(peerMessage, _link.Id, _link.Self, _peer, Identity), FrameLane.Free);
                break;
            case TracedEntries traced:
                SendTraces(traced.Entries, areEntries: true, traced.Term);
                break;
            case ForwardToPeer forward:
                SendTraces(ProposalForwarder.TracesOf(forward), areEntries: false, forward.Term);
                _forwarder.Forward(forward);
                break;
            case ForwardedAnswer answer:
                _forwarder.OnAnswer(answer);
                break;
            case AskAboutForwarded ask:
                _forwarder.Inquire(ask);
                break;
            case MemberBlocked blocked:
                Send(BlockingQuery.Encode(blocked.Query, _link.Id, _link.Self, _peer, Identity.OfStream), FrameLane.Free);
                break;
            case DrainPeer drain:
                _forwarder.Drain(drain.Term);
                break;
            case SendUserMessage user:
                SendApplicationMessage(user);
                break;
            case FlushRequests:
                _forwarder.SendAnswers();
                break;
            case var _ when ReferenceEquals(message, FragmentsTimedOut):
                // The fragments or their acknowledgements are lost. The core is told, and sends again.
                _frames.Clear();
                Context.Parent.Tell(new RaftInput.PeerUnreachable(_peer));
                break;
            default:
                OnConnectionChanged(_connection.Interpret(message));
                break;
        }
    }

    /// <summary>
    /// Tells the node when the connection has broken, or has opened after that. When it breaks, everything in flight and all that was
    /// learned about the peer is dropped, and sending entries pauses.
    /// </summary>
    private void OnConnectionChanged(PeerConnectionChange change)
    {
        switch (change)
        {
            case PeerConnectionChange.Open when !_isConnected:
                _isConnected = true;
                _entriesPausedUntil = TimeSpan.Zero;
                Context.Parent.Tell(new PeerReachability(_peer, Reachable: true));
                break;
            case PeerConnectionChange.Lost or PeerConnectionChange.Down:
                _isConnected = false;

                // The peer may come back as another process.
                _peerSender = null;
                _memory.HasSpoken = false;
                _peerRun = _peerRun with { Run = -1 };

                // Frames in flight are lost. Entries would only pile up in the transport, so they pause; heartbeats keep trying.
                _entriesPausedUntil = Now + _settings.UnreachablePause;
                _frames.Clear();
                Timers.Cancel(FragmentTimerKey);
                _assembler.Clear();
                Context.Parent.Tell(new PeerReachability(_peer, Reachable: false, IsDown: change == PeerConnectionChange.Down));
                break;
        }
    }

    /// <summary>Sends an append to the peer, or drops it during the pause after a broken connection.</summary>
    /// <param name="append">The message.</param>
    /// <param name="shared">The frame that was encoded once for all followers; null to encode one for this peer.</param>
    private void SendAppend(AppendEntries append, PeerFrame? shared)
    {
        if (Now >= _entriesPausedUntil)
        {
            PeerFrame frame = shared ?? PeerBody.Encode(append, _link.Id, _link.Self, _peer, Identity, compressed: true);
            Send(frame, FrameLane.Append);
        }
    }

    /// <summary>
    /// Sends the trace contexts of writes ahead of those writes, if there are any, the peer has spoken, and sending is not paused.
    /// </summary>
    /// <param name="writes">The traced writes; null if there are none.</param>
    /// <param name="areEntries">True for log entries, identified by index. False for forwarded proposals, identified by token.</param>
    /// <param name="term">The term in which the writes are sent.</param>
    private void SendTraces(IReadOnlyList<TracedWrite>? writes, bool areEntries, Term term)
    {
        if (writes is not null && _memory.HasSpoken && Now >= _entriesPausedUntil)
        {
            PeerFrame frame = TraceBody.Encode(writes, areEntries, term, _link.Id, _link.Self, _peer, Identity.OfStream);
            Send(frame, areEntries ? FrameLane.Free : FrameLane.Forward);
        }
    }

    /// <summary>
    /// Sends a message of the application to the peer, under a new token. Its bytes return to the budget of outgoing messages when the
    /// transport has the frame, or the frame is given up.
    /// </summary>
    private void SendApplicationMessage(SendUserMessage user)
    {
        PeerFrame frame = UserMessageBody.Encode(_nextUserToken++, user.Data, _link.Id, _link.Self, _peer, Identity.OfStream);
        Send(frame, FrameLane.Free, () => user.Room.Release(user.Data.Length));
    }

    /// <summary>
    /// Sends a frame to the peer: compressed if the settings say so and the peer has spoken, and in fragments if it is too large for the
    /// transport.
    /// </summary>
    /// <param name="frame">The encoded frame.</param>
    /// <param name="lane">Which earlier frames this one must not overtake.</param>
    /// <param name="onDone">Called when the transport has the whole frame, or the frame is given up.</param>
    private void Send(PeerFrame frame, FrameLane lane, Action? onDone = null)
    {
        if (_memory.HasSpoken && lane != FrameLane.Append)
        {
            // Appends are left out, because their entries are compressed already, once for all peers.
            frame = FramePacking.Pack(frame, _link.Settings, _link.Id, _link.Self, _peer);
        }

        if (frame.Bytes.Length > _environment.MaxFrameBytes)
        {
            _frames.SendFragments(Split(frame), lane, onDone, frame.Bytes.Length);
        }
        else
        {
            _frames.Send(frame, lane, onDone);
        }

        StartFragmentTimer();
    }

    /// <summary>
    /// Starts the fragment timeout if frames wait for the peer's acknowledgements, unless it runs already. Only an acknowledgement counts
    /// as progress, so sending more frames must not postpone the timeout.
    /// </summary>
    private void StartFragmentTimer()
    {
        if (_frames.AreWaiting && !Timers.IsTimerActive(FragmentTimerKey))
        {
            Timers.StartSingleTimer(FragmentTimerKey, FragmentsTimedOut, _link.Settings.ElectionTimeoutMax * 2);
        }
    }

    /// <summary>
    /// Handles the peer's acknowledgement of a fragment: records the progress, sends the next fragments, and restarts the timeout if frames
    /// still wait.
    /// </summary>
    private void OnFragmentAcknowledged()
    {
        Timers.Cancel(FragmentTimerKey);
        _link.Status.FragmentAt = Now;
        _frames.OnFragmentReceived();
        StartFragmentTimer();
    }

    /// <summary>Splits a frame that is too large for the transport into fragments, under a new id.</summary>
    private IEnumerable<PeerFrame> Split(PeerFrame frame) =>
        Fragments.Split(frame, _environment.MaxFrameBytes, _nextFragmentedId++, _link.Id, _link.Self, _peer);

    /// <summary>Gives one frame or fragment to the transport at once, and counts its bytes.</summary>
    private void Transmit(PeerFrame frame)
    {
        _environment.Traffic.Sent(frame.Bytes.Length);
        _connection.Send(frame);
    }

    /// <summary>Handles a frame from the peer. An invalid one is dropped, counted, and logged at a limited rate.</summary>
    private void Receive(PeerFrame frame)
    {
        string? error = ReceiveFrame(frame, isUnwrapped: false);
        if (error is null)
        {
            return;
        }

        _environment.Traffic.BadFrame();
        if (_badFrameLog.MayWrite(Now, out long suppressed))
        {
            LogLines.BadFrame(_log, $"node {_peer} (stream {_link.Id})", error, suppressed);
        }
    }

    /// <summary>
    /// Verifies a frame's checksum, addressing and sender, notes that the peer is alive, and handles the frame by its type.
    /// </summary>
    /// <param name="frame">The frame.</param>
    /// <param name="isUnwrapped">True if it was reassembled from fragments or decompressed, so its sender is verified already.</param>
    /// <returns>What is wrong with the frame; null if it is valid.</returns>
    private string? ReceiveFrame(PeerFrame frame, bool isUnwrapped)
    {
        if (!PeerFrameHeader.TryRead(frame.Bytes, out PeerFrameHeader header, out ReadOnlyMemory<byte> body, out string? error))
        {
            return error;
        }

        if (!header.IsBetween(_link.Id, _peer, _link.Self))
        {
            return $"it is from node {header.Source} to node {header.Destination} in stream {header.Stream}";
        }

        if (!isUnwrapped && !_connection.IsPeer(Sender))
        {
            ReportOtherAddress(header.Identity);
            return $"it came from {Sender.Path.Address}, which is not where node {_peer} is";
        }

        if (header.Identity.IsRehearsal && !Identity.IsRehearsal)
        {
            // The protocol tolerates the loss of this frame, and the node says in its log whether it joins the rehearsal.
            _link.Gate.Stream.Tell(new RehearsalMet());
            return null;
        }

        if (BypassesCore(header.Type) && header.Identity.Stream.IsAnotherThan(Identity.Stream))
        {
            return $"it belongs to another stream with this number, identity {header.Identity.Stream}; this one is {Identity.Stream}";
        }

        // A peer that speaks is reachable, whatever the transport said before.
        OnConnectionChanged(PeerConnectionChange.Open);
        _memory.HeardAt = Now;
        _peerSender = Sender;
        _memory.HasSpoken |= header.Type is not (PeerFrameType.UnknownStream or PeerFrameType.FragmentReceived);
        return ReceiveBody(header, body, isUnwrapped);
    }

    /// <summary>
    /// Tells the node that a frame in the peer's name has come from another address, so that it can check whether the peer has moved. The
    /// proof is the frame's incarnation, a number that only that member has. A frame without one, or of another stream, is not reported.
    /// </summary>
    private void ReportOtherAddress(FrameIdentity claimed)
    {
        if (claimed.Incarnation == 0 || claimed.Stream.IsAnotherThan(Identity.Stream))
        {
            return;
        }

        if (_environment.Transport.AddressOf(Sender) is { } address)
        {
            bool namesStream = claimed.Stream.IsGiven && claimed.Stream == Identity.Stream;
            Context.Parent.Tell(new SpeaksFromElsewhere(_peer, address, claimed.Incarnation, namesStream));
        }
    }

    /// <summary>Handles the body of a verified frame according to its type. Most types are decoded and passed to the node.</summary>
    /// <returns>What is wrong with the body; null if it is valid.</returns>
    private string? ReceiveBody(in PeerFrameHeader header, ReadOnlyMemory<byte> body, bool isUnwrapped)
    {
        switch (header.Type)
        {
            case PeerFrameType.Traces:
                return ReceiveTraces(header, body.Span);
            case var type when ProposalForwarder.Handles(type):
                return _forwarder.Receive(header, body, Now);
            case PeerFrameType.Replica when ReplicaBody.TryDecode(body, out ReplicaMessage? message):
                Context.Parent.Tell(message is StateBlockWanted or StateBlock
                    ? new BlockMessageReceived(_peer, message)
                    : new ReplicaEnvelope(_peer, header.Term, message));
                return null;
            case PeerFrameType.UserMessage:
                return ReceiveUserMessage(body);
            case PeerFrameType.Fragment when !isUnwrapped:
                return ReceiveFragment(body);
            case PeerFrameType.Compressed:
                return ReceiveCompressed(body);
            case PeerFrameType.FragmentReceived:
                OnFragmentAcknowledged();
                return null;
            case PeerFrameType.UnknownStream:
                OnPeerLacksStream();
                return null;
            default:
                return ReceiveProtocolMessage(header, body);
        }
    }

    /// <summary>
    /// Handles the answer of the peer's node that it does not run this stream. A former leader's graceful stop need not wait for that peer
    /// any longer. The answer is logged only if it persists, and at a limited rate.
    /// </summary>
    private void OnPeerLacksStream()
    {
        _forwarder.OnPeerStopped();
        if (_missingStream.Lasts(Now) && _missingStreamLog.MayWrite(Now, out long suppressed))
        {
            LogLines.PeerLacksStream(_log, _link.Id, _link.Self, _peer, suppressed);
        }
    }

    /// <summary>
    /// True for the frame types that do not go to the Raft core: forwarded proposals, traces, and messages of the application and of
    /// features. This actor has to check that they belong to this stream. For Raft's own messages, the core checks and reports that.
    /// </summary>
    private static bool BypassesCore(PeerFrameType type) =>
        ProposalForwarder.Handles(type) || type is PeerFrameType.UserMessage or PeerFrameType.Traces or PeerFrameType.Replica;

    /// <summary>
    /// Decodes a Raft message and passes it to the node, unless it only answers the probe that a former leader sends before it stops. An
    /// accepted reply to an append also tells the node if the peer is new in this term, or has restarted, which its run number shows.
    /// </summary>
    /// <returns>What is wrong with the frame; null if it is valid.</returns>
    private string? ReceiveProtocolMessage(in PeerFrameHeader header, ReadOnlyMemory<byte> body)
    {
        if (!PeerBody.TryDecode(header, body, out PeerMessage? message, out string? error, MaxPlainBytes))
        {
            return error;
        }

        bool isProbeReply = message is ReadIndexReply reply && _forwarder.TryHandleProbeReply(reply);
        if (!isProbeReply)
        {
            Context.Parent.Tell(header.ToInput(message));
        }

        if (message is AppendEntriesReply { Accepted: true })
        {
            (Term Term, int Run) peerRun = (header.Term, PeerBody.SenderRunOf(body.Span));
            if (peerRun != _peerRun)
            {
                _peerRun = peerRun;
                Context.Parent.Tell(new PeerSeen(_peer));
            }
        }

        return null;
    }

    /// <summary>
    /// Adds a fragment to the frame that is being reassembled, and acknowledges it so that the peer sends more. After the last fragment,
    /// the complete frame is handled.
    /// </summary>
    /// <returns>What is wrong with the fragment or the complete frame; null if both are valid.</returns>
    private string? ReceiveFragment(ReadOnlyMemory<byte> body)
    {
        if (!_assembler.TryAdd(body.Span, out byte[]? complete, out string? error))
        {
            return error;
        }

        _link.Status.FragmentAt = Now;
        Transmit(Fragments.Acknowledge(body.Span, _link.Id, _link.Self, _peer));
        return complete is null ? null : ReceiveFrame(new PeerFrame(complete), isUnwrapped: true);
    }

    /// <summary>Decompresses a frame and handles its content.</summary>
    /// <returns>What is wrong with the frame; null if it is valid.</returns>
    private string? ReceiveCompressed(ReadOnlyMemory<byte> body)
    {
        if (!FramePacking.TryUnpack(body.Span, MaxPlainBytes, out PeerFrame? frame, out string? error))
        {
            return error;
        }

        return ReceiveFrame(frame, isUnwrapped: true);
    }

    /// <summary>
    /// Decodes the trace contexts that precede traced writes. Those of log entries go to the node, and those of forwarded proposals to the
    /// forwarder.
    /// </summary>
    /// <returns>What is wrong with the frame; null if it is valid.</returns>
    private string? ReceiveTraces(in PeerFrameHeader header, ReadOnlySpan<byte> body)
    {
        if (!TraceBody.TryDecode(body, out TracedWrite[]? writes, out string? error))
        {
            return error;
        }

        bool areEntries = header.Accepted;
        if (areEntries)
        {
            Context.Parent.Tell(new TracedEntries(header.Term, writes));
        }
        else
        {
            _forwarder.ExpectTraces(writes);
        }

        return null;
    }

    /// <summary>
    /// Decodes a message of the peer's application, and passes it to the node. A duplicate is dropped, and so is a message that exceeds the
    /// budget for those that the application has not taken yet.
    /// </summary>
    /// <returns>What is wrong with the frame; null if it is valid.</returns>
    private string? ReceiveUserMessage(ReadOnlyMemory<byte> body)
    {
        if (!UserMessageBody.TryDecode(body, out ulong token, out ReadOnlyMemory<byte> data, out string? error))
        {
            return error;
        }

        bool isNew = _memory.Messages.Add(token);
        if (!isNew)
        {
            return null;
        }

        ByteBudget budget = _memory.Incoming;
        if (budget.TryReserve(data.Length))
        {
            Context.Parent.Tell(new UserMessageReceived(_peer, data, budget));
        }
        else
        {
            _environment.Traffic.DroppedUserMessage();
        }

        return null;
    }
}
