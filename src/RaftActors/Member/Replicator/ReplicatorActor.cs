using Akka.Actor;
using Akka.Event;
using RaftActors.Configuration;
using RaftActors.Features;
using RaftActors.Features.Messaging;
using RaftActors.Features.Rebuilds;
using RaftActors.Internal.Client.Published;
using RaftActors.Internal.Client.Requests;
using RaftActors.Internal.Compatibility;
using RaftActors.Internal.Diagnostics;
using RaftActors.Internal.Diagnostics.LogLines;
using RaftActors.Internal.Members.FsmCaller;
using RaftActors.Internal.Members.Snapshots;
using RaftActors.Internal.Network.Frames;
using RaftActors.Internal.Scheduling;
using RaftActors.Remoting;

namespace RaftActors.Internal.Members.Replicator;

/// <summary>
/// Speaks with one peer: encodes, splits and sends what the node says, and checks, reassembles and decodes what the peer says. Its state
/// can be lost, because the protocol sends again. In steady replication its <see cref="PeerChannel"/> bypasses it.
/// </summary>
[LogCategory("RaftActors.Peers")]
internal sealed class ReplicatorActor : UntypedActor, IWithTimers
{
    private static readonly object FragmentsKey = new();
    private static readonly object FragmentsAreLost = new();

    private readonly StreamLink _link;
    private readonly NodeId _peer;
    private readonly NodeEnvironment _environment;
    private readonly IPeerConnection _connection;
    private readonly RemotingSettings _settings;
    private readonly FragmentAssembler _assembler;
    private readonly PeerMemory _memory;
    private readonly PeerChannel _channel;
    private readonly OutgoingFrames<PeerFrame> _frames;
    private readonly ProposalForwarder _forwarder;
    private readonly RateLimitedLog _badFrames;
    private readonly RateLimitedLog _lacking;
    private readonly LastingProblem _lack = new();
    private readonly ILoggingAdapter _log;
    private readonly int _run;
    private PeerAbilities _can;
    private IActorRef? _sender;
    private PeerChannel.Bypass? _bypass;
    private (Term Term, int Run) _peerRun;
    private ulong _nextMessage;
    private ulong _nextToken;
    private TimeSpan _pausedUntil;
    private bool _open = true;

    public ReplicatorActor(StreamLink link, Member peer, NodeEnvironment environment, PeerChannel channel)
    {
        _channel = channel;
        _link = link;
        _log = StreamLog.Of(Context, link.Definition);
        _peer = peer.Id;
        _environment = environment;
        _nextMessage = environment.Randomness.Next();
        _nextToken = environment.Randomness.Next();
        _run = (int)(_nextToken >> 33) | 1;
        _memory = link.Status.Peer(peer.Id);
        _settings = environment.Settings.Remoting;
        _connection = environment.Transport.Connect(peer.Address);
        _frames = new(new FragmentWindow(FragmentWindow.Burst, _settings.FragmentsInFlight), Transmit, () => Now, _settings.MaxUnfinishedMessages);
        PeersProposals proposals = new(_memory.Proposals, link.Settings.MaxBatchBytes, environment.MaxFrameBytes);
        _forwarder = new ProposalForwarder(link, peer.Id, proposals, Self, Context.Parent, Send);
        _assembler = new FragmentAssembler(_settings.MaxAssembledBytes, _settings.MaxUnfinishedMessages);
        _badFrames = new RateLimitedLog(_settings.LogInterval);
        _lacking = new RateLimitedLog(_settings.LogInterval);
    }

    public ITimerScheduler Timers { get; set; } = null!;

    private FrameIdentity Identity => _link.Status.Identity;

    private TimeSpan Now => _environment.Clock.Now;

    /// <summary>What a peer may make this member hold, compressed or not.</summary>
    private int MaxPlainBytes => Math.Max(_settings.MaxAssembledBytes, _environment.MaxFrameBytes);

    public static Props Props(StreamLink link, Member peer, NodeEnvironment environment, PeerChannel channel) =>
        ActorProps.Of(() => new ReplicatorActor(link, peer, environment, channel)).WithDispatcher(HoconNames.Consensus);

    protected override void PreStart()
    {
        // What the channel before this one did not send is lost.
        _memory.RenewOutgoing();
        _connection.Subscribe(Self);
    }

    // Also before a restart.
    protected override void PostStop()
    {
        _channel.Allow(null);
        _connection.Unsubscribe(Self);
    }

    protected override void PreRestart(Exception reason, object message)
    {
        _forwarder.RequeueAnswers();
        _frames.Clear();
        base.PreRestart(reason, message);
    }

    protected override void PostRestart(Exception reason)
    {
        base.PostRestart(reason);

        // The node may last have heard that the connection is lost, so the peer's next frame must be reported.
        _open = false;
        Context.Parent.Tell(new RaftInput.PeerUnreachable(_peer));
    }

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

    private PeerChannel.Bypass? CurrentBypass()
    {
        if (!_open || _frames.AreWaiting || _sender is null)
        {
            return null;
        }

        if (_bypass is null || _bypass.Peer != _can || _bypass.PeerRun != _peerRun || !_bypass.Sender.Equals(_sender))
        {
            _bypass = new PeerChannel.Bypass(_can, _sender, _peerRun, _run);
        }

        return _bypass;
    }

    private void Handle(object message)
    {
        switch (message)
        {
            case InboundFrame inbound:
                Receive(inbound.Frame);
                break;
            case AppendEntries { Batches.Count: > 0 } append:
                Send(append, null);
                break;
            case AppendToAll append:
                Send(append.Append, _can.TakesShared(append.IsCompressed) ? append.Frame : null);
                break;
            case AppendEntriesReply reply:
                Send(PeerBody.EncodeTakesUnaddressed(reply, _link.Id, _link.Self, _peer, Identity, _run), FrameLane.Free);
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
                Send(user);
                break;
            case FlushRequests:
                _forwarder.SendAnswers();
                break;
            default:
                if (ReferenceEquals(message, FragmentsAreLost))
                {
                    // Or their acknowledgements. The protocol notices and sends again.
                    _frames.Clear();
                    Context.Parent.Tell(new RaftInput.PeerUnreachable(_peer));
                }
                else
                {
                    OnConnection(_connection.Interpret(message));
                }

                break;
        }
    }

    private void OnConnection(PeerConnectionChange change)
    {
        switch (change)
        {
            case PeerConnectionChange.Open when !_open:
                _open = true;
                _pausedUntil = TimeSpan.Zero;
                Context.Parent.Tell(new PeerReachability(_peer, Reachable: true));
                break;
            case PeerConnectionChange.Lost or PeerConnectionChange.Down:
                // What was on its way is gone. Entries would only pile up in the transport, so they pause; heartbeats go on trying.
                _open = false;
                (_can, _sender, _memory.ReadsNodeHeartbeats) = (default, null, false);
                _peerRun = _peerRun with { Run = -1 };
                _pausedUntil = Now + _settings.UnreachablePause;
                _frames.Clear();
                Timers.Cancel(FragmentsKey);
                _assembler.Clear();
                Context.Parent.Tell(new PeerReachability(_peer, Reachable: false, IsDown: change == PeerConnectionChange.Down));
                break;
        }
    }

    private void Send(AppendEntries append, PeerFrame? shared)
    {
        if (Now >= _pausedUntil)
        {
            Send(shared ?? PeerBody.Encode(append, _link.Id, _link.Self, _peer, Identity, _can.ReadsCompressed), FrameLane.Append);
        }
    }

    private void SendTraces(IReadOnlyList<TracedWrite>? writes, bool areEntries, Term term)
    {
        if (writes is not null && _can.NamesStream && Now >= _pausedUntil)
        {
            PeerFrame frame = TraceBody.Encode(writes, areEntries, term, _link.Id, _link.Self, _peer, Identity.OfStream);
            Send(frame, areEntries ? FrameLane.Free : FrameLane.Forward);
        }
    }

    private void Send(SendUserMessage user) => Send(
        UserMessageBody.Encode(_nextToken++, user.Data, _link.Id, _link.Self, _peer, Identity.OfStream),
        FrameLane.Free,
        () => user.Room.Release(user.Data.Length));

    private void Send(PeerFrame frame, FrameLane lane, Action? onDone = null)
    {
        if (_can.ReadsCompressed && lane != FrameLane.Append)
        {
            // Entries are compressed already, once for everybody.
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

        WatchFragments();
    }

    private void WatchFragments()
    {
        if (_frames.AreWaiting && !Timers.IsTimerActive(FragmentsKey))
        {
            // Only what the peer acknowledges counts as progress: what is sent again and again meanwhile must not put this off.
            Timers.StartSingleTimer(FragmentsKey, FragmentsAreLost, _link.Settings.ElectionTimeoutMax * 2);
        }
    }

    private void OnFragmentReceived()
    {
        Timers.Cancel(FragmentsKey);
        _link.Status.FragmentAt = Now;
        _frames.OnFragmentReceived();
        WatchFragments();
    }

    private IEnumerable<PeerFrame> Split(PeerFrame frame) =>
        Fragments.Split(frame, _environment.MaxFrameBytes, _nextMessage++, _link.Id, _link.Self, _peer);

    private void Transmit(PeerFrame frame)
    {
        _environment.Traffic.Sent(frame.Bytes.Length);
        _connection.Send(frame);
    }

    private void Receive(PeerFrame frame)
    {
        if (Take(frame, whole: false) is { } error)
        {
            _environment.Traffic.BadFrame();
            if (_badFrames.MayWrite(Now, out long suppressed))
            {
                LogLines.BadFrame(_log, $"node {_peer} (stream {_link.Id})", error, suppressed);
            }
        }
    }

    /// <returns>What is wrong with the frame; null when nothing is. The methods for each type of frame return the same.</returns>
    private string? Take(PeerFrame frame, bool whole)
    {
        if (!PeerFrameHeader.TryRead(frame.Bytes, out PeerFrameHeader header, out ReadOnlyMemory<byte> body, out string? error))
        {
            return error;
        }

        if (!header.IsBetween(_link.Id, _peer, _link.Self))
        {
            return $"it is from node {header.Source} to node {header.Destination} in stream {header.Stream}";
        }

        if (!whole && !_connection.IsPeer(Sender))
        {
            if (header.Identity is { Incarnation: not 0, Stream: var stream } identity && !stream.IsAnotherThan(Identity.Stream)
                && _environment.Transport.AddressOf(Sender) is { } address)
            {
                bool namesStream = stream.IsGiven && stream == Identity.Stream;
                Context.Parent.Tell(new SpeaksFromElsewhere(_peer, address, identity.Incarnation, namesStream));
            }

            return $"it came from {Sender.Path.Address}, which is not where node {_peer} is";
        }

        if (IsOfApplication(header.Type) && header.Identity.Stream.IsAnotherThan(Identity.Stream))
        {
            // The core judges, and says, what the members themselves say to each other.
            return $"it belongs to another stream with this number, identity {header.Identity.Stream}; this one is {Identity.Stream}";
        }

        // Anyone who speaks can be reached, whatever the transport said before.
        OnConnection(PeerConnectionChange.Open);
        _memory.HeardAt = Now;
        (_can, _sender) = (_can.After(header), Sender);
        _memory.ReadsNodeHeartbeats = _can.NamesStream;
        switch (header.Type)
        {
            case PeerFrameType.Traces:
                return TakeTraces(header, body.Span);
            case var type when ProposalForwarder.Handles(type):
                return _forwarder.Take(header, body, Now);
            case PeerFrameType.Replica when ReplicaBody.TryDecode(body, out ReplicaMessage? said):
                Context.Parent.Tell(said is StateBlockWanted or StateBlock
                    ? new BlockMessageReceived(_peer, said)
                    : new ReplicaEnvelope(_peer, header.Term, said));
                return null;
            case PeerFrameType.UserMessage:
                return TakeUserMessage(body);
            case PeerFrameType.Fragment when !whole:
                return TakeFragment(body);
            case PeerFrameType.Compressed:
                return TakeCompressed(body);
            case PeerFrameType.FragmentReceived:
                OnFragmentReceived();
                return null;
            case PeerFrameType.UnknownStream:
                _forwarder.OnPeerStopped();
                if (_lack.Lasts(Now) && _lacking.MayWrite(Now, out long suppressed))
                {
                    LogLines.PeerLacksStream(_log, _link.Id, _link.Self, _peer, suppressed);
                }

                return null;
            default:
                return TakeMessage(header, body);
        }
    }

    private static bool IsOfApplication(PeerFrameType type) =>
        ProposalForwarder.Handles(type) || type is PeerFrameType.UserMessage or PeerFrameType.Traces or PeerFrameType.Replica;

    private string? TakeMessage(in PeerFrameHeader header, ReadOnlyMemory<byte> body)
    {
        if (!PeerBody.TryDecode(header, body, out PeerMessage? message, out string? error, MaxPlainBytes))
        {
            return error;
        }

        if (message is not ReadIndexReply reply || !_forwarder.TakeProbeReply(reply))
        {
            _can = _can.After(message, body.Span);
            Context.Parent.Tell(header.ToInput(message));
        }

        if (message is AppendEntriesReply { Accepted: true } && _peerRun != (header.Term, PeerBody.RunOf(body.Span)))
        {
            _peerRun = (header.Term, PeerBody.RunOf(body.Span));
            Context.Parent.Tell(new PeerSeen(_peer, IsOld: _peerRun.Run == 0));
        }

        return null;
    }

    private string? TakeFragment(ReadOnlyMemory<byte> body)
    {
        if (!_assembler.TryAdd(body.Span, out byte[]? complete, out string? error))
        {
            return error;
        }

        _link.Status.FragmentAt = Now;
        Transmit(Fragments.Acknowledge(body.Span, _link.Id, _link.Self, _peer));
        return complete is null ? null : Take(new PeerFrame(complete), whole: true);
    }

    private string? TakeCompressed(ReadOnlyMemory<byte> body)
    {
        if (!FramePacking.TryUnpack(body.Span, MaxPlainBytes, out PeerFrame? frame, out string? error))
        {
            return error;
        }

        _can = _can with { ReadsCompressed = true };
        return Take(frame, whole: true);
    }

    private string? TakeTraces(in PeerFrameHeader header, ReadOnlySpan<byte> body)
    {
        if (!TraceBody.TryDecode(body, out TracedWrite[]? writes, out string? error))
        {
            return error;
        }

        if (header.Accepted)
        {
            Context.Parent.Tell(new TracedEntries(header.Term, writes));
        }
        else
        {
            _forwarder.Expect(writes);
        }

        return null;
    }

    private string? TakeUserMessage(ReadOnlyMemory<byte> body)
    {
        if (!UserMessageBody.TryDecode(body, out ulong token, out ReadOnlyMemory<byte> data, out string? error))
        {
            return error;
        }

        if (_memory.Messages.Add(token))
        {
            ByteBudget room = _memory.Incoming;
            if (room.TryReserve(data.Length))
            {
                Context.Parent.Tell(new UserMessageReceived(_peer, data, room));
            }
            else
            {
                _environment.Traffic.DroppedUserMessage();
            }
        }

        return null;
    }
}
