using Akka.Actor;
using Akka.Event;
using RaftActors.Coordination.Holder;
using RaftActors.Hosting;

namespace RaftActors.Coordination.Joining;

/// <summary>Frees the leases of the process that ran on this node's data before, without waiting for their timeout.</summary>
/// <remarks>
/// Each process holds a lock that is named after its address and its <see cref="FolderId"/>. So whoever holds that lock at this one's start
/// has ended. The address alone would prove nothing: a pod can start on an empty disk while its predecessor is only cut off.
/// </remarks>
internal sealed class Predecessor(RaftLocks locks, string lockName, ILoggingAdapter log)
{
    private readonly KeptLock _lock = new(locks, lockName);
    private Task? _takeover;

    public bool IsPending => _takeover is not { IsCompletedSuccessfully: true };

    /// <summary>Null on a node that has no data folder of its own.</summary>
    public static Predecessor? Of(ExtendedActorSystem system, RaftLocks locks)
    {
        if (system.Settings.Config.GetString("raft-actors.state-directory", null) is not { Length: > 0 } folder
            || FolderId.TryLock(Path.Combine(folder, $"process-{RaftStreams.Get(system).Settings.NodeId}")) is not { } id)
        {
            return null;
        }

        system.RegisterOnTermination(id.Dispose);
        string name = $"raft-process-{system.Provider.DefaultAddress.HostPort()}-{id.Value}";
        return new Predecessor(locks, name, Logging.GetLogger(system, typeof(Predecessor)));
    }

    /// <summary>To be called periodically, by one actor.</summary>
    public void Replace()
    {
        if (!IsPending)
        {
            _lock.Queue();
        }
        else if (_takeover is null or { IsCanceled: true } or { Exception: not null })
        {
            _takeover = TakeOverAsync();
        }
    }

    private async Task TakeOverAsync()
    {
        // The expiry has no effect if the predecessor's last renewal commits after the query.
        while ((await locks.ListSessionsAsync(lockName).ConfigureAwait(false)).Find(session => session.IsHolder) is { } dead)
        {
            if (await locks.ExpireAsync(dead).ConfigureAwait(false) is > 0 and int count)
            {
                LogLines.PredecessorExpired(log, count);
            }
        }
    }
}
