using System.Security.Cryptography.X509Certificates;
using System.Text;
using Akka.Actor;
using Akka.Event;
using Akka.Remote;
using Akka.Remote.Transport;
using Akka.Serialization;
using Google.Protobuf;
using RaftActors.Internal.Diagnostics.Advice;
using RaftActors.Internal.Network.Frames;
using RaftActors.Remoting;

namespace RaftActors.Internal.Network.Adapter;

/// <summary>
/// One connection, between Akka.Remote above and the transport below. It enforces the peer's rights and its quarantine, delivers peer
/// frames directly, and closes connections that Akka.Remote would keep although they no longer work. Akka.Remote's threads write to it, and
/// the transport's thread notifies it of what arrives.
/// </summary>
/// <remarks>
/// One long class, because the handshake, the quarantine and the delivery of messages are stages of one connection, and any of them may
/// close it.
/// </remarks>
internal sealed class Association : AssociationHandle, IHandleEventListener
{
    /// <summary>
    /// How long a reconnecting client's handshake is held back, so that Akka.Remote can forget its old connection first. If that takes
    /// longer, Akka.Remote dials back, which <see cref="TransportAdapter"/> handles.
    /// </summary>
    private static readonly TimeSpan ForgetDelay = TimeSpan.FromMilliseconds(200);

    /// <summary>
    /// The owner, which holds what all connections of the actor system share: their table, the access policy and the quarantines.
    /// </summary>
    private readonly TransportAdapter _adapter;

    /// <summary>The transport's connection that this object wraps.</summary>
    private readonly AssociationHandle _connection;

    /// <summary>
    /// What the peer's certificate allows it to send and receive; null if no roles are configured, so that it may do everything.
    /// </summary>
    private readonly PeerRights? _rights;

    /// <summary>
    /// Akka.Remote's listener, which gets all received data that is not delivered directly. Null until Akka.Remote has registered it;
    /// nothing is read before that.
    /// </summary>
    private volatile IHandleEventListener? _akkaListener;

    /// <summary>
    /// The address under which this connection is registered: the one that was dialled, or the one in an inbound handshake. Null until
    /// <see cref="Admit"/> has accepted it.
    /// </summary>
    private volatile Endpoint? _peer;

    /// <summary>
    /// True once the peer has sent a request of a client or an operator on this connection. Akka.Remote may then be made to forget the peer
    /// when the connection ends.
    /// </summary>
    private volatile bool _isClient;

    /// <summary>
    /// The quarantine between this process and the peer, which lets only RaftActors' own messages pass; null if there is none.
    /// </summary>
    private volatile Quarantine? _quarantine;

    /// <summary>
    /// A local test message that checks that Akka.Remote really reads this connection, which is closed if the message does not arrive. It
    /// is sent ahead of the first message that goes to Akka.Remote; null until then.
    /// </summary>
    private volatile ReadProbe? _probe;

    /// <summary>
    /// The peer's process UID as Akka.Remote saw it in the handshake. It is the real one, or an alias if the real one is quarantined,
    /// because Akka.Remote would refuse that connection, and RaftActors' own messages must still pass.
    /// </summary>
    private long _shownUid;

    /// <summary>
    /// The sender's path, in UTF-8, of the last frame that was delivered directly. <see cref="_sender"/> is resolved again only when it
    /// changes.
    /// </summary>
    private byte[] _senderPath = [];

    /// <summary>
    /// The actor that <see cref="_senderPath"/> resolves to, cached for the next frames. Null until a frame has been delivered directly.
    /// </summary>
    private IActorRef? _sender;

    /// <summary>
    /// The number of one-second ticks since anything was last received. A connection with a member is closed when it gets too high.
    /// </summary>
    private int _silentTicks;

    /// <summary>Set atomically by the first call of <see cref="End"/>, so that the connection ends only once.</summary>
    private bool _isClosed;

    /// <summary>
    /// Wraps a new connection of the transport, and determines the peer's rights from its certificate. Reading begins when Akka.Remote
    /// registers its listener.
    /// </summary>
    /// <param name="adapter">The owner.</param>
    /// <param name="connection">The transport's connection.</param>
    /// <param name="dialled">The address that this node connected to; null for an inbound connection.</param>
    public Association(TransportAdapter adapter, AssociationHandle connection, Endpoint? dialled = null)
        : base(connection.LocalAddress, connection.RemoteAddress)
    {
        _adapter = adapter;
        _connection = connection;
        if (adapter.Policy is { } policy)
        {
            X509Certificate2? certificate = (connection as IServiceProvider)?.GetService(typeof(X509Certificate2)) as X509Certificate2;
            _rights = policy.RightsOf(certificate);
        }

        IsInbound = dialled is null;
        Outbox = new Outbox(connection);
        _ = StartAsync();
    }

    /// <summary>True if the peer opened this connection, false if this node dialled it.</summary>
    public bool IsInbound { get; }

    /// <summary>An outbound connection's turn in the <see cref="DialQueue"/>. It ends with the handshake, or with the connection.</summary>
    public IDisposable? DialTurn { get; init; }

    /// <summary>The way out for everything written to this connection, which shares it between consensus frames and Akka.Remote.</summary>
    public Outbox Outbox { get; }

    /// <summary>True once either side has ended the connection. Any thread may read it.</summary>
    public bool IsClosed => Volatile.Read(ref _isClosed);

    /// <summary>
    /// The address that the peer has announced in its handshake, which may differ from the one dialled; null before the handshake.
    /// </summary>
    public Endpoint? Origin { get; private set; }

    /// <summary>
    /// The UID of the peer's actor system from its handshake, which changes when the peer restarts; null before the handshake.
    /// </summary>
    public long? Uid { get; private set; }

    /// <summary>
    /// True if a connection with the same peer in the opposite direction was open at the same time. Akka.Remote then stops reading from the
    /// one that it dialled, for good. If the other side gives up its own connection and writes to this one, its messages are lost while
    /// heartbeats still flow.
    /// </summary>
    public bool IsCrossed { get; set; }

    /// <summary>
    /// The quarantine between this process and the peer; null if there is none. While it is set, only RaftActors' own messages pass.
    /// </summary>
    public Quarantine? Quarantine
    {
        get => _quarantine;
        set => _quarantine = value;
    }

    /// <summary>
    /// True if a client or an operator has opened this connection, and Akka.Remote needs to keep no state for that peer, because it is no
    /// member and has exchanged no system messages.
    /// </summary>
    public bool IsFromClient => IsInbound && _isClient && _peer is { } peer && Table.MayForget(peer);

    /// <summary>
    /// The names in the peer's TLS certificate; null unless roles are configured, which give peers their rights by certificate.
    /// </summary>
    public string? Certificate => _rights?.Name;

    /// <summary>The actor system's table of open connections and direct routes, by peer.</summary>
    private AssociationTable Table => _adapter.Associations;

    /// <summary>
    /// True if the end of this connection is reported to Akka.Remote as a shutdown of the peer, which is done for clients. Akka.Remote then
    /// forgets the peer. It answers on an inbound connection only if it does not remember an earlier one.
    /// </summary>
    private bool EndsAsShutdown => IsFromClient;

    /// <summary>Registers the connection under the peer's address, if the peer's certificate allows it that address.</summary>
    /// <returns>Null if it is admitted. Otherwise the reason for the refusal, and the connection is closed.</returns>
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

    /// <summary>
    /// Sends what Akka.Remote has encoded for the peer, unless a quarantine or the peer's rights forbid it. A written message also tells
    /// the <see cref="MemberRoute"/> which connection Akka.Remote has chosen.
    /// </summary>
    /// <returns>
    /// False if the connection cannot take the payload now, so that Akka.Remote retries. True if it is written, queued or dropped.
    /// </returns>
    public override bool Write(ByteString payload)
    {
        if (_peer is not { } peer || !WireEnvelope.TryRead(payload.Span, out WireEnvelope envelope))
        {
            return WriteControl(payload);
        }

        if (Quarantine is { } quarantine && !Quarantine.LetsPass(envelope))
        {
            Bounce(quarantine, envelope, payload);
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

        ByteString? readdressed = null;
        if (Origin is { } origin && origin != peer)
        {
            readdressed = envelope.Readdress(origin, isForAnySystem: peer.System == Endpoint.AnySystem);
        }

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
            Table.RouteTo(peer)?.OnAkkaWrote(this, envelope.Message);
        }

        return true;
    }

    /// <summary>Ends the connection at Akka.Remote's request, without a log line.</summary>
    [Obsolete("Use the method that states reasons to make sure disassociation reasons are logged.")]
    public override void Disassociate() => End(null);

    /// <summary>Ends the connection from this side, and logs the reason. Does nothing if it has already ended.</summary>
    public void Close(string reason)
    {
        if (!IsClosed)
        {
            _adapter.Log.Closed(RemoteAddress, reason);
            End(null);
        }
    }

    /// <summary>
    /// Called every second for a connection with a member. It closes the connection after too many silent ticks; counting ticks instead of
    /// time means that a pause of this process blames no peer. Once frames bypass Akka.Remote, it also supplies heartbeats to the failure
    /// detectors of both sides.
    /// </summary>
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
            bool hasReceivedSinceLastTick = silent == 1;
            if (hasReceivedSinceLastTick)
            {
                _akkaListener?.Notify(new InboundPayload(ControlPdu.Heartbeat));
            }
        }
    }

    /// <summary>
    /// Called every second. Closes the connection if a local test message that was given to Akka.Remote has not arrived in time, which
    /// shows that it does not read this connection. The peer then reconnects. A client's connection is spared: it may be waiting for a dial
    /// back, which the adapter ends itself.
    /// </summary>
    public void CloseIfUnread()
    {
        if (_probe?.Tick() == true && !Table.MayForget(_peer!))
        {
            Close("Akka.Remote has accepted it, but does not read its messages");
        }
    }

    /// <summary>Handles an event of the transport's connection: received data, or its end. Malformed data closes the connection.</summary>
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
                    _akkaListener!.Notify(ev);
                    break;
            }
        }
        catch (InvalidDataException e)
        {
            Close(e.FullMessage());
        }
    }

    /// <summary>
    /// Waits for Akka.Remote's listener, and then registers this object with the transport, which starts the reading. If the connection has
    /// ended meanwhile, the listener is told so.
    /// </summary>
    private async Task StartAsync()
    {
        _akkaListener = await ReadHandlerSource.Task.ConfigureAwait(false);
        _connection.ReadHandlerSource.TrySetResult(this);
        if (IsClosed)
        {
            _akkaListener.Notify(new Disassociated(DisassociateInfo.Unknown));
        }
    }

    /// <summary>
    /// Writes a payload of Akka.Remote that holds no message: a handshake, heartbeat, refusal or bare acknowledgement. A refusal shows that
    /// Akka.Remote has quarantined the peer. During a quarantine, acknowledgements are dropped.
    /// </summary>
    /// <returns>False if Akka.Remote is to offer the payload again.</returns>
    private bool WriteControl(ByteString payload)
    {
        int command = ControlPdu.CommandOf(payload.Span);
        bool isBareAck = command == 0;
        if (command == ControlPdu.Quarantined)
        {
            TakeOverQuarantine(isOwn: true);
        }
        else if (isBareAck && Quarantine is not null)
        {
            return true;
        }

        if (Outbox.Write(payload))
        {
            return true;
        }

        // A new connection refuses the handshake only if the peer has already closed it. Told so, Akka.Remote would ignore the
        // Disassociated that follows, and offer the handshake again until its handshake timeout.
        bool isOpeningHandshake = !IsInbound && Origin is null;
        return isOpeningHandshake;
    }

    /// <summary>
    /// Sends an outgoing message that the quarantine stops to the dead letters. A system message is also acknowledged in the peer's name,
    /// because Akka.Remote would otherwise send it again for ever.
    /// </summary>
    private void Bounce(Quarantine quarantine, WireEnvelope envelope, ByteString payload)
    {
        quarantine.Bounce(envelope, _adapter.ActorSystem);
        if (envelope.IsSystemMessage)
        {
            _akkaListener!.Notify(new InboundPayload(WireEnvelope.AckOf(payload.Span)));
        }
    }

    /// <summary>
    /// Dispatches a received payload by its kind: a message, the handshake, or another control command. What needs no handling here goes to
    /// Akka.Remote, except for bare acknowledgements during a quarantine.
    /// </summary>
    /// <exception cref="InvalidDataException">The payload is malformed, or a message has come before the handshake.</exception>
    private void Receive(InboundPayload pdu)
    {
        int command = ControlPdu.CommandOf(pdu.Payload.Span);
        bool isControl = command != 0;
        if (WireEnvelope.TryRead(pdu.Payload.Span, out WireEnvelope envelope))
        {
            if (Origin is null || isControl)
            {
                throw new InvalidDataException("it skipped the handshake");
            }

            ReceiveMessage(pdu, envelope, _peer!);
        }
        else if (command == ControlPdu.Associate)
        {
            ReceiveHandshake(pdu);
            DialTurn?.Dispose();
        }
        else if (command == ControlPdu.Disassociate && EndsAsShutdown)
        {
            End(null);
        }
        else if (command == ControlPdu.Quarantined)
        {
            ReceiveQuarantined(pdu);
        }
        else if (isControl || Quarantine is null)
        {
            _akkaListener!.Notify(pdu);
        }
    }

    /// <summary>
    /// Handles the peer's notice that it has quarantined this system. Akka.Remote gets the notice unless this side has quarantined the peer
    /// too. Akka.Remote itself tells neither side in that case, and an application that is told may shut itself down.
    /// </summary>
    private void ReceiveQuarantined(InboundPayload pdu)
    {
        Quarantine? quarantine = TakeOverQuarantine(isOwn: false);
        if (quarantine is { IsOwn: true })
        {
            End(null);
        }
        else
        {
            _akkaListener!.Notify(pdu);
        }
    }

    /// <summary>
    /// Handles the peer's handshake: records its address and UID, admits an inbound connection, and closes the peer's earlier inbound ones.
    /// Akka.Remote then gets the handshake, with an alias for the UID if the peer is quarantined, so that it accepts the connection.
    /// </summary>
    private void ReceiveHandshake(InboundPayload pdu)
    {
        if (Origin is not null)
        {
            throw new InvalidDataException("it repeated the handshake");
        }

        (Endpoint origin, long uid) = ControlPdu.ReadHandshake(pdu.Payload.Span);
        Origin = origin;
        Uid = uid;

        // An outbound connection was admitted when it was dialled.
        string? refusal = IsInbound ? Admit(origin) : null;
        if (refusal is not null)
        {
            return;
        }

        _shownUid = uid;
        if (_adapter.Quarantines.Find(_peer!, uid) is { } quarantine)
        {
            _shownUid = quarantine.Alias;
            Quarantine = quarantine;
            pdu = new InboundPayload(ControlPdu.WithUid(pdu.Payload.Span, _shownUid));
        }

        // Akka.Remote now stops reading the peer's earlier connection but goes on writing to it, though it may be half-open.
        Association[] replaced = [.. Table.With(origin).Where(a => IsInbound && a.IsInbound && a.Uid == uid && !ReferenceEquals(a, this))];
        Array.ForEach(replaced, a => a.Close("the peer has opened a new connection"));
        if (Array.Exists(replaced, a => a.EndsAsShutdown))
        {
            _adapter.ActorSystem.Scheduler.Advanced.ScheduleOnce(ForgetDelay, () => _akkaListener!.Notify(pdu));
        }
        else
        {
            _akkaListener!.Notify(pdu);
        }
    }

    /// <summary>
    /// Handles a received message. Unless the peer's rights or a quarantine forbid it, a peer frame goes straight to its actor, and any
    /// other message to Akka.Remote.
    /// </summary>
    private void ReceiveMessage(InboundPayload pdu, WireEnvelope envelope, Endpoint peer)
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
                // The peer has missed the refusal, or has no adapter that respects it. It is refused as Akka.Remote would do it.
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

        if (!TryDeliverDirectly(envelope, pdu.Payload.Memory))
        {
            PassToAkka(pdu, envelope);
        }

        if (!IsInbound && IsCrossed)
        {
            CloseCrossed(peer);
        }
    }

    /// <summary>
    /// Gives a received message to Akka.Remote, after the read probe if it is the first. A request of a client or an operator marks the
    /// peer as a client, and is readdressed if it names this node by another host or port.
    /// </summary>
    private void PassToAkka(InboundPayload pdu, WireEnvelope envelope)
    {
        WireMessage content = envelope.Message.Content;
        _isClient |= content.IsOfClients || content.IsOfOperators;
        if (_probe is null)
        {
            SendProbe();
        }

        ByteString? readdressed = envelope.Readdress(_adapter.Own);
        _akkaListener!.Notify(readdressed is null ? pdu : new InboundPayload(readdressed));
    }

    /// <summary>
    /// Gives Akka.Remote a local probe message as if the peer had sent it. If the probe does not arrive, Akka.Remote is not reading this
    /// connection, and <see cref="CloseIfUnread"/> closes it.
    /// </summary>
    private void SendProbe()
    {
        ReadProbe probe = new(_adapter.ActorSystem);
        _probe = probe;
        probe.Send(_akkaListener!);
        if (IsClosed)
        {
            _probe.Dispose();
        }
    }

    /// <summary>
    /// Returns whether a message acknowledges system messages during a quarantine, and so has to be dropped. No system message passes a
    /// quarantine, and Akka.Remote answers the acknowledgement of one that it does not know with another quarantine.
    /// </summary>
    private bool HasStaleAck(WireEnvelope envelope) => envelope.HasAck && Quarantine is not null;

    /// <summary>
    /// Records that one side has just refused the other as quarantined. The adapter enforces that quarantine from now on in place of
    /// Akka.Remote, so that RaftActors' own messages pass again from the next connection on.
    /// </summary>
    /// <param name="isOwn">True if this side has refused the peer, false if the peer has refused this side.</param>
    /// <returns>The quarantine; null before the handshake, or if the table of quarantines is full.</returns>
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

    /// <summary>
    /// Tells a received peer frame straight to <c>/user/raft</c>, or a node heartbeat to its own actor, without a copy. The frame then does
    /// not wait in Akka.Remote behind the application's messages.
    /// </summary>
    /// <returns>
    /// False if the message has to go through Akka.Remote: it is not a plain frame for that actor, or bypassing is not possible.
    /// </returns>
    private bool TryDeliverDirectly(WireEnvelope envelope, ReadOnlyMemory<byte> pdu)
    {
        bool isPlainFrame = envelope is { Message.IsPeerFrame: true, IsSystemMessage: false, HasAck: false, Sender.IsEmpty: false };
        if (!isPlainFrame || _adapter is not { MayBypassAkka: true, Receiver: { } receiver })
        {
            return false;
        }

        if (!envelope.Recipient.SequenceEqual(receiver.AsRecipient) || !envelope.Message.Manifest.SequenceEqual("F1"u8))
        {
            return false;
        }

        if (!envelope.Sender.SequenceEqual(_senderPath))
        {
            _senderPath = envelope.Sender.ToArray();
            _sender = _adapter.ActorSystem.Provider.ResolveActorRef(Encoding.UTF8.GetString(_senderPath));

            // The peer is a member, so RaftActors' own transport is asked to keep this connection off the thread pool.
            Action? preferConnection = (_connection as IServiceProvider)?.GetService(typeof(Action)) as Action;
            preferConnection?.Invoke();
        }

        bool isHeartbeat = envelope.Message.Bytes is [_, (byte)PeerFrameType.Quiescent, ..];
        IActorRef actor = isHeartbeat && _adapter.Heartbeats is { } heartbeats ? heartbeats : receiver.Actor;
        _ = pdu.Span.Overlaps(envelope.Message.Bytes, out int offset);
        actor.Tell(new PeerFrame(pdu.Slice(offset, envelope.Message.Bytes.Length)), _sender);
        return true;
    }

    /// <summary>
    /// Logs that a received message exceeds the peer's rights. If it is a request whose sender expects an answer, a refusal is sent back,
    /// so that the sender need not wait for a timeout.
    /// </summary>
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

    /// <summary>
    /// Closes all connections with a peer, after both sides have dialled at once and chosen different ones, so that they connect afresh.
    /// </summary>
    private void CloseCrossed(Endpoint peer) =>
        Array.ForEach(Table.With(peer), a => a.Close("both sides connected at once and disagree about which connection to use"));

    /// <summary>
    /// Ends the connection once: stops its outbox, removes it from the table, tells Akka.Remote, and closes the transport's connection.
    /// </summary>
    /// <param name="lost">The transport's event if the peer or the network ended the connection; null if this side did.</param>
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
            RecordEnd(peer, isLost: lost is not null);
        }

        if (_akkaListener is { } listener)
        {
            Disassociated ended = lost ?? new Disassociated(DisassociateInfo.Unknown);
            listener.Notify(EndsAsShutdown ? new Disassociated(DisassociateInfo.Shutdown) : ended);
        }

        _connection.Disassociate("the association has ended", NoLogger.Instance);
        DialTurn?.Dispose();
    }

    /// <summary>
    /// Records what the end of this connection means for its peer. Before the handshake, this side has abandoned its dial, or the peer has
    /// refused it, probably over TLS. After the handshake, a lost connection may mean that a member has crashed.
    /// </summary>
    /// <param name="peer">The address under which the connection was registered.</param>
    /// <param name="isLost">True if the peer or the network ended the connection, false if this side did.</param>
    private void RecordEnd(Endpoint peer, bool isLost)
    {
        if (Origin is null && !isLost)
        {
            Table.RecordAbandonedDial(peer);
        }
        else if (Origin is null)
        {
            string reason = _adapter.SchemeIdentifier.Contains("ssl", StringComparison.Ordinal)
                ? "it closed the connection after the TLS handshake, so it probably refuses this side's certificate; its log says why"
                : "it closed the connection without a handshake, so it probably requires TLS, which this side is not configured for "
                    + "(with Raft__Secret or certificates), or the port is not the node's but, for instance, its web server's";
            Table.RecordFailure(peer, new DialFailure(Silence.Credentials, reason));
        }
        else if (isLost)
        {
            _adapter.OnClosedBy(peer);
        }
    }
}
