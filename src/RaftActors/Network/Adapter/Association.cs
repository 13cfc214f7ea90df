using System.Security.Cryptography.X509Certificates;
using System.Text;
using Akka.Actor;
using Akka.Event;
using Akka.Remote;
using Akka.Remote.Transport;
using Akka.Serialization;
using Google.Protobuf;
using RaftActors.Remoting;

namespace RaftActors.Internal.Network.Adapter;

/// <summary>
/// One connection, between Akka.Remote and the transport. It enforces the peer's rights and its quarantine, delivers peer frames directly,
/// and closes connections that Akka.Remote would keep although they no longer work.
/// </summary>
internal sealed class Association : AssociationHandle, IHandleEventListener
{
    // For Akka.Remote to forget a client's old connection. If that takes longer, it dials back, and TransportAdapter takes over.
    private static readonly TimeSpan ForgetTime = TimeSpan.FromMilliseconds(200);

    private readonly TransportAdapter _adapter;
    private readonly AssociationHandle _connection;
    private readonly PeerRights? _rights;
    private volatile IHandleEventListener? _akka;
    private volatile Endpoint? _peer;
    private volatile bool _isClient;
    private volatile Quarantine? _quarantine;
    private volatile ReadProbe? _probe;
    private long _shownUid;
    private byte[] _senderPath = [];
    private IActorRef? _sender;
    private int _silentTicks;
    private bool _isClosed;

    /// <param name="adapter">The owner.</param>
    /// <param name="connection">The transport's connection.</param>
    /// <param name="dialled">The address that this node connected to; null for an inbound connection.</param>
    public Association(TransportAdapter adapter, AssociationHandle connection, Endpoint? dialled = null)
        : base(connection.LocalAddress, connection.RemoteAddress)
    {
        _adapter = adapter;
        _connection = connection;
        _rights = adapter.Policy?.RightsOf((connection as IServiceProvider)?.GetService(typeof(X509Certificate2)) as X509Certificate2);
        IsInbound = dialled is null;
        Outbox = new Outbox(connection);
        _ = StartAsync();
    }

    public bool IsInbound { get; }

    public Outbox Outbox { get; }

    public bool IsClosed => Volatile.Read(ref _isClosed);

    /// <summary>What the peer calls itself; null before its handshake.</summary>
    public Endpoint? Origin { get; private set; }

    /// <summary>The peer's process; null before its handshake.</summary>
    public long? Uid { get; private set; }

    /// <summary>
    /// A connection in the opposite direction was open at the same time. Akka.Remote then stops reading from the one that it dialled,
    /// for good. If the other side has given up its own connection and writes to this one, the dialler is deaf while heartbeats flow.
    /// </summary>
    public bool IsCrossed { get; set; }

    /// <summary>Null unless only RaftActors' own messages may pass.</summary>
    public Quarantine? Quarantine
    {
        get => _quarantine;
        set => _quarantine = value;
    }

    /// <summary>A client or an operator has opened it, and Akka.Remote keeps no state for that peer.</summary>
    public bool IsFromClient => IsInbound && _isClient && _peer is { } peer && Table.MayForget(peer);

    /// <summary>The names in the peer's certificate; null unless roles are set.</summary>
    public string? Certificate => _rights?.Name;

    private AssociationTable Table => _adapter.Associations;

    // Akka.Remote answers on an inbound connection only if it does not remember an earlier one, and forgets peers that have shut down.
    private bool EndsAsShutdown => IsFromClient;

    /// <summary>Registers the connection under the peer's address, or closes it and returns why.</summary>
    public string? Admit(Endpoint peer)
    {
        IEnumerable<PeerRights> connected = Table.With(peer).Select(a => a._rights!);

        // With this system's own address, a peer could have answers sent to any actor here.
        bool isMemberAddress = Table.RouteTo(peer) is not null || peer == _adapter.Own;
        if (_adapter.Policy?.WhyNotAt(peer, _rights!, IsInbound, isMemberAddress, connected) is { } refusal)
        {
            _adapter.Log.Denied(RemoteAddress, refusal);
            End(null);
            return refusal;
        }

        _peer = peer;
        Table.Add(peer, this);
        return null;
    }

    public override bool Write(ByteString payload)
    {
        if (_peer is not { } peer || !WireEnvelope.TryRead(payload.Span, out WireEnvelope envelope))
        {
            int command = ControlPdu.CommandOf(payload.Span);
            if (command == ControlPdu.Quarantined)
            {
                TakeOverQuarantine(isOwn: true);
            }
            else if (command == 0 && Quarantine is not null)
            {
                return true;
            }

            // A new connection refuses the handshake only if the peer has already closed it. Told so, Akka.Remote would ignore the
            // Disassociated that follows, and offer the handshake again until its handshake timeout.
            return Outbox.Write(payload) || (!IsInbound && Origin is null);
        }

        if (Quarantine is { } quarantine && !Quarantine.LetsPass(envelope))
        {
            quarantine.Bounce(envelope, _adapter.ActorSystem);
            if (envelope.IsSystemMessage)
            {
                // Akka.Remote would send it again for ever.
                _akka!.Notify(new InboundPayload(WireEnvelope.AckOf(payload.Span)));
            }

            return true;
        }

        if (_rights?.MayReceive(envelope.Message) == false || HasStaleAck(envelope))
        {
            return true;
        }

        if (envelope.IsSystemMessage)
        {
            Table.RecordSystemMessage(peer);
        }

        ByteString? readdressed =
            Origin is { } origin && origin != peer ? envelope.Readdress(origin, peer.System == Endpoint.AnySystem) : null;
        if (!Outbox.Write(readdressed ?? payload))
        {
            return false;
        }

        if (IsInbound && IsCrossed)
        {
            CloseCrossed(peer);
        }
        else if (_adapter.MayBypassAkka && _rights?.IsMember != false)
        {
            Table.RouteTo(peer)?.Written(this, envelope.Message);
        }

        return true;
    }

    [Obsolete("Use the method that states reasons to make sure disassociation reasons are logged.")]
    public override void Disassociate() => End(null);

    public void Close(string reason)
    {
        if (!IsClosed)
        {
            _adapter.Log.Closed(RemoteAddress, reason);
            End(null);
        }
    }

    /// <summary>Called every second for connections with members. Counts ticks, so that a pause of this process blames no peer.</summary>
    public void Tick(int maxSilentTicks)
    {
        int silent = Interlocked.Increment(ref _silentTicks);
        if (silent > maxSilentTicks)
        {
            Close($"the member has been silent for {maxSilentTicks} s");
        }
        else if (Volatile.Read(ref _sender) is not null)
        {
            // Akka.Remote does not see the frames that bypass it, and its own heartbeats may wait for the application's serializers.
            _ = Outbox.Write(ControlPdu.Heartbeat);
            if (silent == 1)
            {
                _akka?.Notify(new InboundPayload(ControlPdu.Heartbeat));
            }
        }
    }

    /// <summary>Called every second. A client's connection may wait for a dial back, which the adapter ends itself.</summary>
    public void CloseIfUnread()
    {
        if (_probe?.Tick() == true && !Table.MayForget(_peer!))
        {
            Close("Akka.Remote has accepted it, but does not read its messages");
        }
    }

    public void Notify(IHandleEvent ev)
    {
        if (IsClosed)
        {
            return;
        }

        try
        {
            switch (ev)
            {
                case InboundPayload pdu:
                    Volatile.Write(ref _silentTicks, 0);
                    Receive(pdu);
                    break;
                case Disassociated lost:
                    End(lost);
                    break;
                default:
                    _akka!.Notify(ev);
                    break;
            }
        }
        catch (InvalidDataException e)
        {
            Close(e.FullMessage());
        }
    }

    private async Task StartAsync()
    {
        _akka = await ReadHandlerSource.Task.ConfigureAwait(false);
        _connection.ReadHandlerSource.TrySetResult(this);
        if (IsClosed)
        {
            _akka.Notify(new Disassociated(DisassociateInfo.Unknown));
        }
    }

    private void Receive(InboundPayload pdu)
    {
        int command = ControlPdu.CommandOf(pdu.Payload.Span);
        if (WireEnvelope.TryRead(pdu.Payload.Span, out WireEnvelope envelope))
        {
            Receive(pdu, envelope, Origin is null || command != 0 ? throw new InvalidDataException("it skipped the handshake") : _peer!);
        }
        else if (command == ControlPdu.Associate)
        {
            ReceiveHandshake(pdu);
        }
        else if (command == ControlPdu.Disassociate && EndsAsShutdown)
        {
            End(null);
        }
        else if (command == ControlPdu.Quarantined && TakeOverQuarantine(isOwn: false) is { IsOwn: true })
        {
            // If both have quarantined each other, Akka.Remote tells neither. An application that is told may shut itself down.
            End(null);
        }
        else if (command != 0 || Quarantine is null)
        {
            _akka!.Notify(pdu);
        }
    }

    private void ReceiveHandshake(InboundPayload pdu)
    {
        (Endpoint origin, long uid) = Origin is null
            ? ControlPdu.ReadHandshake(pdu.Payload.Span)
            : throw new InvalidDataException("it repeated the handshake");
        (Origin, Uid) = (origin, uid);
        if (IsInbound && Admit(origin) is not null)
        {
            return;
        }

        _shownUid = uid;
        if (_adapter.Quarantines.Find(_peer!, uid) is { } quarantine)
        {
            (Quarantine, _shownUid) = (quarantine, quarantine.Alias);
            pdu = new InboundPayload(ControlPdu.WithUid(pdu.Payload.Span, _shownUid));
        }

        // Akka.Remote now stops reading the peer's earlier connection but goes on writing to it, though it may be half-open.
        Association[] replaced = [.. Table.With(origin).Where(a => IsInbound && a.IsInbound && a.Uid == uid && !ReferenceEquals(a, this))];
        Array.ForEach(replaced, a => a.Close("the peer has opened a new connection"));
        if (Array.Exists(replaced, a => a.EndsAsShutdown))
        {
            _adapter.ActorSystem.Scheduler.Advanced.ScheduleOnce(ForgetTime, () => _akka!.Notify(pdu));
        }
        else
        {
            _akka!.Notify(pdu);
        }
    }

    private void Receive(InboundPayload pdu, WireEnvelope envelope, Endpoint peer)
    {
        if (_rights?.WhyNot(envelope, peer) is { } refusal)
        {
            Refuse(envelope, refusal);
            return;
        }

        if (Quarantine is { } quarantine && !Quarantine.LetsPass(envelope))
        {
            if (quarantine.IsOwn)
            {
                // The peer has missed the refusal, or has no adapter that keeps to it. It gets Akka.Remote's answer.
                _ = Outbox.Write(ControlPdu.Refusal);
                QuarantineWatch.Of(_adapter.ActorSystem).OnRefusal(peer);
                End(null);
            }

            return;
        }

        if (HasStaleAck(envelope))
        {
            return;
        }

        if (envelope.IsSystemMessage)
        {
            Table.RecordSystemMessage(peer);
        }

        if (!TryDeliver(envelope, pdu.Payload.Memory))
        {
            WireMessage content = envelope.Message.Content;
            _isClient |= content.IsOfClients || content.IsOfOperators;
            if (_probe is null)
            {
                SendProbe();
            }

            _akka!.Notify(envelope.Readdress(_adapter.Own) is { } readdressed ? new InboundPayload(readdressed) : pdu);
        }

        if (!IsInbound && IsCrossed)
        {
            CloseCrossed(peer);
        }
    }

    private void SendProbe()
    {
        (_probe = new ReadProbe(_adapter.ActorSystem)).Send(_akka!);
        if (IsClosed)
        {
            _probe.Dispose();
        }
    }

    // No system message passes a quarantine. Akka.Remote answers the acknowledgement of one that it does not know with another quarantine.
    private bool HasStaleAck(WireEnvelope envelope) => envelope.HasAck && Quarantine is not null;

    /// <summary>One side has just refused the other on this connection. From the next one on, RaftActors' messages pass again.</summary>
    private Quarantine? TakeOverQuarantine(bool isOwn)
    {
        if (_peer is not { } peer || Uid is not { } uid)
        {
            return null;
        }

        ExtendedActorSystem system = _adapter.ActorSystem;
        QuarantineWatch watch = QuarantineWatch.Of(system);
        bool isNew = _adapter.Quarantines.TryAdd(peer, uid, Table);
        Quarantine? quarantine = _adapter.Quarantines.Find(peer, uid);
        if (isOwn)
        {
            quarantine?.OnRefused(_shownUid);
        }
        else if (watch.HasQuarantined(peer, uid))
        {
            quarantine?.IsOwn = true;
        }
        else if (isNew)
        {
            // Akka.Remote loses this event if the next connection arrives first, and no further refusal would repeat it.
            Address own = system.Provider.DefaultAddress;
            system.EventStream.Publish(new ThisActorSystemQuarantinedEvent(own, new(own.Protocol, peer.System, peer.Host, peer.Port)));
        }

        watch.OnRefusal(peer);
        if (isNew)
        {
            _adapter.Log.Quarantined(peer.ToString());
        }

        return quarantine;
    }

    private bool TryDeliver(WireEnvelope envelope, ReadOnlyMemory<byte> pdu)
    {
        if (envelope is not { Message.IsPeerFrame: true, IsSystemMessage: false, HasAck: false, Sender.IsEmpty: false }
            || _adapter is not { MayBypassAkka: true, Receiver: { } receiver }
            || !envelope.Recipient.SequenceEqual(receiver.AsRecipient)
            || !envelope.Message.Manifest.SequenceEqual("F1"u8))
        {
            return false;
        }

        if (!envelope.Sender.SequenceEqual(_senderPath))
        {
            _senderPath = envelope.Sender.ToArray();
            _sender = _adapter.ActorSystem.Provider.ResolveActorRef(Encoding.UTF8.GetString(_senderPath));

            // The peer is a member, so RaftActors' own transport is asked to keep this connection off the thread pool.
            ((_connection as IServiceProvider)?.GetService(typeof(Action)) as Action)?.Invoke();
        }

        bool isHeartbeat = envelope.Message.Bytes is [_, (byte)PeerFrameType.Quiescent, ..];
        IActorRef actor = (isHeartbeat ? _adapter.Heartbeats : null) ?? receiver.Actor;
        _ = pdu.Span.Overlaps(envelope.Message.Bytes, out int offset);
        actor.Tell(new PeerFrame(pdu.Slice(offset, envelope.Message.Bytes.Length)), _sender);
        return true;
    }

    private void Refuse(WireEnvelope request, string reason)
    {
        _adapter.Log.Denied(RemoteAddress, reason);
        if (!request.Sender.IsEmpty
            && PeerRights.RefusalOf(request.Message.Content, reason) is { } answer
            && _adapter.ActorSystem.Serialization.FindSerializerFor(answer) is SerializerWithStringManifest serializer)
        {
            WireMessage message =
                new(serializer.Identifier, Encoding.UTF8.GetBytes(serializer.Manifest(answer)), serializer.ToBinary(answer));
            _ = Outbox.Write(new WireEnvelope { Recipient = request.Sender, Message = message }.ToPdu());
        }
    }

    private void CloseCrossed(Endpoint peer) =>
        Array.ForEach(Table.With(peer), a => a.Close("both sides connected at once and disagree about which connection to use"));

    /// <param name="lost">The transport's event, if the peer or the network ended the connection.</param>
    private void End(Disassociated? lost)
    {
        if (Interlocked.Exchange(ref _isClosed, true))
        {
            return;
        }

        Outbox.Close();
        _probe?.Dispose();
        if (_peer is { } peer)
        {
            Table.Remove(peer, this);
            if (Origin is null && lost is null)
            {
                Table.RecordAbandonedDial(peer);
            }
            else if (Origin is null)
            {
                Table.RecordFailure(peer, _adapter.SchemeIdentifier.Contains("ssl", StringComparison.Ordinal)
                    ? "it closed the connection after the TLS handshake, so it probably refuses this side's certificate; its log says why"
                    : "it closed the connection without a handshake, so it probably requires TLS, which this side is not configured for "
                        + "(with Raft__Secret or certificates), or the port is not the node's but, for instance, its web server's");
            }
            else if (lost is not null)
            {
                _adapter.OnClosedBy(peer);
            }
        }

        _akka?.Notify(EndsAsShutdown ? new Disassociated(DisassociateInfo.Shutdown) : lost ?? new Disassociated(DisassociateInfo.Unknown));
        _connection.Disassociate("the association has ended", NoLogger.Instance);
    }
}
