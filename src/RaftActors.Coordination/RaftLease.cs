using Akka.Actor;
using Akka.Actor.Setup;
using Akka.Coordination;
using Akka.Hosting;
using Akka.Hosting.Coordination;
using RaftActors.Coordination.Holder;
using RaftActors.Coordination.Joining;

namespace RaftActors.Coordination;

/// <summary>Akka's <see cref="Lease"/> on the lock stream. <c>WithRaftLease</c> configures it, and Akka creates the instances.</summary>
/// <remarks>
/// The owner's name is ignored, because a restarted node has the same one. The owner is this instance, within the session of its actor
/// system.
/// </remarks>
public sealed class RaftLease : Lease
{
    // Akka starts a shard or singleton on its next node while the release by the previous one may still be on its way.
    private static readonly TimeSpan HandoverWait = TimeSpan.FromMilliseconds(500);

    private readonly Lock _gate = new();
    private readonly ActorSystem _system;
    private readonly RaftLocks _locks;
    private readonly bool _isSingleton;
    private readonly bool _isShard;

    // Akka gives one instance to all on this node who ask for a name, and different shards can have the same name.
    private readonly List<Holder> _holders = [];

    /// <summary>Called by <see cref="LeaseProvider"/>. Nothing is sent before the first <see cref="Acquire()"/>.</summary>
    /// <param name="settings">The lease's name and timeouts.</param>
    /// <param name="system">The actor system.</param>
    public RaftLease(LeaseSettings settings, ExtendedActorSystem system)
        : base(settings)
    {
        ArgumentNullException.ThrowIfNull(settings);
        _system = system;
        _locks = RaftLocks.Get(system);
        _isSingleton = ClusterLeaseNames.IsSingleton(system, settings.LeaseName);
        _isShard = ClusterLeaseNames.IsShard(system, settings.LeaseName);
        if (settings.TimeoutSettings.HeartbeatTimeout != _locks.Settings.Timings.Timeout)
        {
            throw new RaftConfigurationException(
                "heartbeat-timeout",
                null,
                $"lease '{settings.LeaseName}' must have that of {CoordinationSettings.Path}, as a node's leases are renewed together");
        }
    }

    /// <summary>For <c>LeaseImplementation</c> in Akka.Cluster.Hosting's options. Its <c>ConfigPath</c> is for HOCON.</summary>
    public static LeaseOptionBase Option { get; } = new LeaseOption();

    /// <summary>The lease's <see cref="RaftLock.FencingToken"/>, or null while it is not held.</summary>
    public long? FencingToken
    {
        get
        {
            lock (_gate)
            {
                return CurrentHolder() is { Claim: { } claim } holder && holder.Client.IsHeld(claim) ? claim.Token : null;
            }
        }
    }

    /// <inheritdoc cref="Acquire(Action{Exception})"/>
    public override Task<bool> Acquire() => Acquire(null);

    /// <summary>Acquires the lease, retrying through elections for <c>lease-operation-timeout</c>. The task is never cancelled.</summary>
    /// <remarks>For a singleton's manager or a shard, it waits for the voters as long as that actor runs.</remarks>
    /// <param name="leaseLostCallback">Called before anybody else can acquire the lease. It must not block.</param>
    /// <returns>False if another owner has it, or if <see cref="Release"/> was called meanwhile.</returns>
    /// <exception cref="LeaseException">The voters did not answer, or a limit is reached. The lease is not held.</exception>
    public override Task<bool> Acquire(Action<Exception>? leaseLostCallback)
    {
        if (LockClient.WhyInvalid(Settings.LeaseName) is { } reason)
        {
            return Task.FromException<bool>(new LeaseException(reason));
        }

        Func<IActorRef?>? guarded = ClusterLeaseNames.GuardedByCaller(_system, Settings.LeaseName);
        Func<bool>? isAlive = ClusterLeaseNames.LifeOfCaller(_system, Settings.LeaseName);
        if (guarded is not null)
        {
            leaseLostCallback = (_ => OnLost(guarded(), isAlive!())) + leaseLostCallback;
        }

        lock (_gate)
        {
            Holder holder = CurrentHolder() ?? AddHolder();
            LockClient client = holder.Client;
            if (holder.Claim is { } current)
            {
                if (client.TryKeep(current, leaseLostCallback))
                {
                    return current.Outcome.Task;
                }

                _ = client.Release(current);
            }

            TimeSpan timeout = Settings.TimeoutSettings.OperationTimeout;
            holder.Claim = new Claim(Settings.LeaseName, timeout > HandoverWait * 2 ? HandoverWait : TimeSpan.Zero, timeout)
            {
                Scope = ClusterLeaseNames.ScopeOfCaller(_system, Settings.LeaseName),
                OnLost = leaseLostCallback,
                IsAllowed = guarded is null ? null : () => ClusterNode.MayLease(_system),

                // After a failure it would only ask again, but pause for lease-retry-interval first, even if the voters are back.
                IsStillWanted = isAlive,

                // A singleton's manager ignores a loss that overtakes the result of Acquire, and would then run without the lease.
                RepeatsLoss = _isSingleton,
            };
            return client.Acquire(holder.Claim);
        }
    }

    /// <summary>Gives the lease up at once, and ends a pending <see cref="Acquire()"/> with false.</summary>
    /// <remarks>A singleton's manager releases its lease before the singleton has stopped. That release waits for it.</remarks>
    /// <returns>False if the voters could not be told, so that the next owner has to wait for the lease to expire.</returns>
    public override Task<bool> Release()
    {
        Task<bool> confirmed;
        lock (_gate)
        {
            if (_isSingleton && CurrentHolder() is { Claim: { } held } manager && manager.Client.IsHeld(held)
                && ClusterLeaseNames.GuardedByCaller(_system, Settings.LeaseName)?.Invoke() is { } singleton)
            {
                manager.Claim = null;
                return ReleaseAfterAsync(singleton, manager.Client, held);
            }

            confirmed = CurrentHolder() is { Claim: { } claim } holder ? holder.Client.Release(claim) : Task.FromResult(true);
        }

        // A stopping shard blocks its thread on this task. Many of them would exhaust the thread pool that delivers the confirmation.
        return _isShard ? Task.FromResult(true) : WithinTimeoutAsync(confirmed);
    }

    /// <summary>
    /// Whether the lease is held exclusively at this instant. It reads the clock, so it is also correct after a process pause.
    /// </summary>
    public override bool CheckLease() => FencingToken is not null;

    // Code outside of the shards means the first holder, which is the only one unless names collide.
    private Holder? CurrentHolder() => CallingShard() is { } shard
        ? _holders.Find(holder => shard.Equals(holder.Shard))
        : _holders.FirstOrDefault();

    private Holder AddHolder()
    {
        ActorPath? shard = CallingShard();
        _holders.Add(new Holder(shard, _holders.Count == 0 ? _locks.Client : _locks.ClientOfNamesake(shard!, _holders.Count)));
        return _holders[^1];
    }

    private ActorPath? CallingShard() => _isShard ? ClusterLeaseNames.Caller(_system, Settings.LeaseName) : null;

    /// <summary>
    /// After a loss, a singleton only gets a message, which may wait behind a write to an unreachable journal. A shard that is being handed
    /// off ignores the loss altogether. And on a node that is downed, a singleton's manager has stopped without releasing its lease.
    /// </summary>
    private void OnLost(IActorRef? guarded, bool isCallerAlive)
    {
        if (_isSingleton && !isCallerAlive)
        {
            _ = Release();
        }
        else if (guarded is not null)
        {
            _ = Task.Delay(_locks.Settings.Timings.Margin / 2).ContinueWith(_ => _system.Stop(guarded), TaskScheduler.Default);
        }
    }

    private async Task<bool> ReleaseAfterAsync(IActorRef singleton, LockClient client, Claim claim)
    {
        await singleton.WatchAsync(CancellationToken.None).ConfigureAwait(false);
        return await WithinTimeoutAsync(client.Release(claim)).ConfigureAwait(false);
    }

    private async Task<bool> WithinTimeoutAsync(Task<bool> confirmed)
    {
        try
        {
            return await confirmed.WaitAsync(Settings.TimeoutSettings.OperationTimeout).ConfigureAwait(false);
        }
        catch (TimeoutException)
        {
            return false;
        }
    }

    private sealed record Holder(ActorPath? Shard, LockClient Client)
    {
        public Claim? Claim { get; set; }
    }

    private sealed class LeaseOption : LeaseOptionBase
    {
        public override string ConfigPath => CoordinationSettings.Path;

        public override Type Class => typeof(RaftLease);

        // WithRaftLease writes the section.
        public override void Apply(AkkaConfigurationBuilder builder, Setup? setup = null)
        {
        }
    }
}
