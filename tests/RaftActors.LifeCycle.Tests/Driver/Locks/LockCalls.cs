using Akka.Coordination;
using RaftActors.Coordination;
using RaftActors.Coordination.Holder;
using static RaftActors.LifeCycle.Tests.Model.ViolationException;

namespace RaftActors.LifeCycle.Tests.Driver.Locks;

/// <summary>The ways to take a name, hold it for some seconds, and release it. Each returns whether it has got the name.</summary>
internal sealed class LockCalls(Cluster cluster, Holders holders)
{
    private const string StillHeld = "a released lock is held";

    private int _owners;

    /// <summary>Waits in the lock's queue.</summary>
    public async Task<bool> WaitAsync(NodeProcess host, string name, double seconds, CancellationToken token) =>
        await KeepAsync(host, await RaftLocks.Get(host.System).AcquireAsync(name, token), seconds);

    public async Task<bool> TryAsync(NodeProcess host, string name, double seconds, CancellationToken token) =>
        await RaftLocks.Get(host.System).TryAcquireAsync(name, token) is { } held && await KeepAsync(host, held, seconds);

    /// <summary>As an Akka lease. The token releases it while it is being acquired.</summary>
    public async Task<bool> LeaseAsync(NodeProcess host, string name, double seconds, CancellationToken token)
    {
        RaftLease lease = (RaftLease)LeaseProvider.Get(host.System).GetLease(name, RaftLease.Option.ConfigPath, $"{++_owners}");

        // Never disposed, because the callback may come late.
        CancellationTokenSource lost = new();
        try
        {
            Task<bool> acquired = lease.Acquire(_ => lost.Cancel());
            if (!await acquired.WaitAsync(token) || lease.FencingToken is not { } fencing)
            {
                return false;
            }

            // A second call finds the lease held, and keeps its token and its callback.
            bool isKept = lease.Acquire() is { IsCompletedSuccessfully: true } && lease.FencingToken == fencing;
            ThrowUnless(isKept, "a lock is lost without a cause", () => $"the lease '{name}' was acquired again");
            await holders.KeepAsync(new Hold(host, name, fencing, lease.CheckLease, lost.Token), seconds);
            return true;
        }
        finally
        {
            Task<bool> released = lease.Release();
            ThrowUnless(!lease.CheckLease() && lease.FencingToken is null, StillHeld, () => name);
            await released;
        }
    }

    /// <summary>With a scope, as a singleton or shard with a role does.</summary>
    public async Task<bool> ScopeAsync(NodeProcess host, string name, double seconds, CancellationToken token)
    {
        LockClient client = RaftLocks.Get(host.System).Client;
        CancellationTokenSource lost = new();
        Claim claim = new(name, wait: TimeSpan.FromSeconds(0.5), timeout: TimeSpan.FromSeconds(10))
        {
            Scope = cluster.OneOf("a/", "a/b/", "c/"),
            OnLost = _ => lost.Cancel(),
        };
        try
        {
            if (!await client.Acquire(claim).WaitAsync(token))
            {
                return false;
            }

            await holders.KeepAsync(new(host, name, claim.Token, () => client.IsHeld(claim), lost.Token) { Scope = claim.Scope }, seconds);
            return true;
        }
        finally
        {
            _ = client.Release(claim);
        }
    }

    public async Task<bool> KeepAsync(NodeProcess host, RaftLock held, double seconds)
    {
        await holders.KeepAsync(new Hold(host, held.Name, held.FencingToken, () => held.IsHeld, held.Lost), seconds);
        ValueTask released = held.DisposeAsync();
        ThrowUnless(!held.IsHeld, StillHeld, () => held.Name);
        await released;

        // A second release must not take the lock from its next holder, who may be on the same node.
        await held.DisposeAsync();
        return true;
    }
}
