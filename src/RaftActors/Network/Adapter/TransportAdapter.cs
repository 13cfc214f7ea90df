using System.Runtime.CompilerServices;
using Akka.Actor;
using Akka.Configuration;
using Akka.Event;
using Akka.Remote;
using Akka.Remote.Transport;
using RaftActors.Internal.Configuration;
using RaftActors.Internal.Diagnostics;
using RaftActors.Internal.Diagnostics.LogLines;
using RaftActors.Transport;
using AkkaTransport = Akka.Remote.Transport.Transport;

namespace RaftActors.Internal.Network.Adapter;

/// <summary>
/// Sits between Akka.Remote and its TCP transport, and wraps each connection in an <see cref="Association"/>. It changes neither
/// addresses nor bytes on the wire, so the peer needs no counterpart. docs/reference/transport.md explains what it is for.
/// </summary>
[LogCategory("RaftActors.Network")]
internal sealed class TransportAdapter(AkkaTransport inner, ExtendedActorSystem system) : AkkaTransport
{
    private const string FailureDetector = "akka.remote.transport-failure-detector";
    private const int MemberPauseSeconds = 4;

    private static readonly TimeSpan Tick = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan DialBackTime = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan AkkaDefaultPause = TimeSpan.FromSeconds(120);
    private static readonly ConditionalWeakTable<ActorSystem, TransportAdapter> BySystem = new();

    private readonly DialQueue _dials = new();

    private ICancelable? _ticks;
    private volatile bool _isShutDown;

    // A copy answers on the connections that others open, and opens none. This also stops seed nodes, clients and actors of the
    // application that still name production.
    private volatile bool _isCopy;

    public override string SchemeIdentifier => inner.SchemeIdentifier;

    public override long MaximumPayloadBytes => inner.MaximumPayloadBytes;

    public ExtendedActorSystem ActorSystem => system;

    public AssociationTable Associations { get; } = new();

    public QuarantineTable Quarantines { get; } = new();

    public NetworkLogLines Log { get; } = new(Logging.GetLogger(system, typeof(TransportAdapter)));

    /// <summary>Null if every peer has all rights.</summary>
    public AccessPolicy? Policy { get; private set; }

    public Endpoint Own { get; private set; } = new("", "", 0);

    /// <summary>False beside other adapters, such as Akka's throttler, which must see every message.</summary>
    public bool MayBypassAkka { get; private set; }

    /// <summary>Null until the extension has started.</summary>
    public FrameReceiver? Receiver { get; set; }

    /// <summary>Gets node heartbeats, which must not wait in the receiver's mailbox.</summary>
    public IActorRef? Heartbeats { get; set; }

    /// <summary>Null if the system was created without the adapter.</summary>
    public static TransportAdapter? Of(ActorSystem system) => BySystem.TryGetValue(system, out TransportAdapter? adapter) ? adapter : null;

    public override bool IsResponsibleFor(Address remote) => inner.IsResponsibleFor(remote);

    public override Task<bool> ManagementCommand(object message) => inner.ManagementCommand(message);

    public override async Task<(Address, TaskCompletionSource<IAssociationEventListener>)> Listen()
    {
        // Here, because the port is still closed, and Akka.Remote reports a failure of this task but not one of the constructor.
        Config config = system.Settings.Config;
        AkkaRelease.Check(typeof(AssociationHandle).Assembly.GetName().Version!);
        TlsCheck.Check(config);
        Policy = AccessPolicy.Read(config, system.Name);
        _isCopy = CopyMarker.Find(config) is { IsRehearsal: false };
        MayBypassAkka = config.GetStringList($"{TlsCheck.SectionOf(config)}.applied-adapters", []) is [AdapterProvider.Name];

        (Address address, TaskCompletionSource<IAssociationEventListener> below) = await inner.Listen().ConfigureAwait(false);
        Own = Endpoint.Of(address);
        BySystem.TryAdd(system, this);

        // A pause that the application has set applies to members too, and Akka.Remote enforces it.
        int maxSilentTicks = config.GetTimeSpan($"{FailureDetector}.acceptable-heartbeat-pause") == AkkaDefaultPause
            ? (int)Math.Ceiling(config.GetTimeSpan($"{FailureDetector}.heartbeat-interval") / Tick) + MemberPauseSeconds
            : int.MaxValue;
        TimeSpan quarantine = ((IRemoteActorRefProvider)system.Provider).RemoteSettings.QuarantineDuration is { Ticks: > 0 } finite
            ? finite
            : TimeSpan.MaxValue;
        _ticks = system.Scheduler.Advanced.ScheduleRepeatedlyCancelable(Tick, Tick, () =>
        {
            Associations.Tick(maxSilentTicks);
            Quarantines.Tick(quarantine, Associations);
        });

        TaskCompletionSource<IAssociationEventListener> above = new(TaskCreationOptions.RunContinuationsAsynchronously);
        _ = AcceptAsync(above.Task, below);
        return (address, above);
    }

    public override async Task<AssociationHandle> Associate(Address remoteAddress)
    {
        Endpoint peer = Endpoint.Of(remoteAddress);
        IDisposable turn = await _dials.WaitForTurnAsync(peer).ConfigureAwait(false);
        Association[] existing = Associations.With(peer);
        foreach (Association abandoned in existing.Where(a => a is { IsInbound: false, Origin: not null }))
        {
            abandoned.Close("Akka.Remote is opening another one");
        }

        try
        {
            if (_isCopy)
            {
                throw new InvalidAssociationException($"Cannot connect to [{remoteAddress}]: {CopyMarker.Reason}.");
            }

            Association association = new(this, await DialAsync(remoteAddress, peer).ConfigureAwait(false), peer) { DialTurn = turn };
            return association.Admit(peer) is { } refusal
                ? throw new InvalidAssociationException($"Cannot connect to [{remoteAddress}]: {refusal}.")
                {
                    HResult = DialErrors.Handshake,
                }
                : association;
        }
        catch (Exception e)
        {
            turn.Dispose();
            Associations.RecordFailure(peer, DialFailure.Of(e));

            // Akka.Remote only reads from the connection of a peer that has reconnected, and dials back for ever. After this failure it
            // answers on the peer's next connection, so have the peer open one.
            foreach (Association unanswered in existing.Where(a => a.IsInbound && Associations.RouteTo(peer) is null))
            {
                unanswered.Close("the peer cannot be dialled back");
            }

            throw;
        }
    }

    /// <summary>The peer or the network has closed an established connection. A member may have crashed.</summary>
    public void OnClosedBy(Endpoint peer)
    {
        if (!_isShutDown && Associations.RouteTo(peer) is not null && Receiver is { Actor: var supervisor })
        {
            CrashProbe.Start(inner, system.Scheduler, peer, () => supervisor.Tell(new NodeDown(peer), ActorRefs.NoSender));
        }
    }

    public override Task<bool> Shutdown()
    {
        _isShutDown = true;
        _ticks?.Cancel();
        return inner.Shutdown();
    }

    // Akka.Remote ignores a peer's own connection while it is dialling that peer, which behind a firewall lasts until the timeout.
    private async Task<AssociationHandle> DialAsync(Address address, Endpoint peer)
    {
        Task<AssociationHandle> dial = inner.Associate(address);
        while (await Task.WhenAny(dial, Task.Delay(DialBackTime, CancellationToken.None)).ConfigureAwait(false) != dial)
        {
            if (Array.Exists(Associations.With(peer), a => a.IsFromClient)
                && TlsCheck.IsOn(system.Settings.Config, "akka.remote.use-passive-connections"))
            {
                _ = AbandonAsync(dial);
                throw new InvalidAssociationException($"Cannot connect to [{address}]: it is a client that cannot be dialled back.");
            }
        }

        return await dial.ConfigureAwait(false);
    }

    private static async Task AbandonAsync(Task<AssociationHandle> dial)
    {
        await ((Task)dial).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (dial.IsCompletedSuccessfully)
        {
            (await dial.ConfigureAwait(false)).Disassociate("nobody waits for this connection any more", NoLogger.Instance);
        }
    }

    private async Task AcceptAsync(Task<IAssociationEventListener> above, TaskCompletionSource<IAssociationEventListener> below) =>
        below.TrySetResult(new Acceptor(this, await above.ConfigureAwait(false)));

    private sealed class Acceptor(TransportAdapter adapter, IAssociationEventListener above) : IAssociationEventListener
    {
        public void Notify(IAssociationEvent ev) =>
            above.Notify(ev is InboundAssociation inbound ? new InboundAssociation(new Association(adapter, inbound.Association)) : ev);
    }
}
