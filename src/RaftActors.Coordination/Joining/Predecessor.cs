using System.Globalization;
using Akka.Actor;
using Akka.Event;
using RaftActors.Coordination.Holder;
using RaftActors.Coordination.Table;
using RaftActors.Journal;

namespace RaftActors.Coordination.Joining;

/// <summary>Frees the leases of the process that ran on this node's data before, without waiting for their timeout.</summary>
/// <remarks>
/// Each process holds a lock that is named after the incarnation ID of its write-ahead log. Only one process can have that log open, so
/// whoever holds the lock at this one's start has ended. An address proves nothing: on an empty disk, the ID is another.
/// </remarks>
internal sealed class Predecessor(ActorSystem system, RaftLocks locks, ILoggingAdapter log)
{
    // A database does not keep a second process out.
    private readonly bool _hasLockedFolder =
        system.Settings.Config.GetString("raft-actors.journal.plugin", null) == RaftJournal.JournalPluginId;

    private Task<KeptLock?>? _takeover;

    public bool IsPending => _hasLockedFolder && _takeover is not { IsCompletedSuccessfully: true, Result: not null };

    /// <summary>To be called periodically, by one actor.</summary>
    /// <param name="member">The status of this node's member of the lock stream.</param>
    public void Replace(StreamStatus? member)
    {
        if (_takeover is { IsCompletedSuccessfully: true, Result: { } mark })
        {
            mark.Queue();
        }
        else if (_hasLockedFolder && member is { Incarnation: not 0 } && _takeover is not { IsCompleted: false })
        {
            _takeover = Attempt.OrNullAsync(TakeOverAsync(
                string.Create(CultureInfo.InvariantCulture, $"{system.Name}-raft-process-{member.Node}-{member.Incarnation:x}")));
        }
    }

    private async Task<KeptLock> TakeOverAsync(string name)
    {
        // The expiry has no effect if the predecessor's last renewal commits after the query.
        while ((await locks.ListSessionsAsync(name).ConfigureAwait(false))?.Find(session => session.IsHolder) is { } dead)
        {
            if (await locks.ExpireAsync(dead).ConfigureAwait(false) is > 0 and int count)
            {
                LogLines.PredecessorExpired(log, count);
            }
        }

        KeptLock mark = new(locks, name);
        mark.Queue();
        return mark;
    }
}
