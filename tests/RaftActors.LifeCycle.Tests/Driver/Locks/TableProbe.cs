using RaftActors.Coordination;
using RaftActors.Coordination.Table;
using static RaftActors.LifeCycle.Tests.Driver.Locks.LockInternals;
using static RaftActors.LifeCycle.Tests.Model.ViolationException;

namespace RaftActors.LifeCycle.Tests.Driver.Locks;

/// <summary>
/// Loads the snapshot of a member's lock table into a copy, and gives that the commands which could arrive now: delayed ones, those of a
/// rival, and the first after a restore. None of them may give a held lock away.
/// </summary>
internal sealed class TableProbe(Cluster cluster)
{
    private const string GivenAway = "a held lock could be given away";

    public async Task RunAsync(LockStateMachine member, TimeSpan timeout)
    {
        (TimeSpan now, long next) = (MonotonicClock.Read(), ReachedBy(member).Value + 1);
        string content = Describe(TableOf(member));
        LockStateMachine loaded = new(() => now);
        await loaded.LoadSnapshotAsync(new MemoryStream(TableOf(member).Save()), CancellationToken.None);
        LockTable copy = TableOf(loaded);
        ThrowUnless(Describe(copy) == content, "a snapshot changes the locks", () => $"{content} became {Describe(copy)}");
        bool hasWholeTimeout = ExpiredAt(copy, now + timeout - TimeSpan.FromMilliseconds(1)).Length == 0;
        ThrowUnless(hasWholeTimeout, GivenAway, () => "a session of a snapshot expires early");
        if (SessionsOf(copy).Values.Where(session => session.Locks.Count > 0).ToArray() is [_, ..] holders)
        {
            Challenge(copy, cluster.OneOf(holders), next, now);
        }
    }

    private static string Describe(LockTable table) => string.Join("; ", [
        .. SessionsOf(table).Values.OrderBy(s => s.Id).Select(s =>
            $"{s.Id} {s.Sequence} {s.RenewedAt} {s.IsAbsent} {string.Join(' ', s.Turns)} "
            + string.Join(' ', s.Locks.OrderBy(hold => hold.Key, StringComparer.Ordinal))),
        .. QueuesOf(table).All.Select(queue => $"{queue.Name}: {string.Join(' ', queue.Waiters.Select(w => (w.Session.Id, w.Ticket)))}"),
    ]);

    private static void Challenge(LockTable table, LockSession holder, long next, TimeSpan now)
    {
        string[] names = [.. holder.Locks.Keys];
        table.Apply(new LockCommand.Expire(holder.Id, holder.RenewedAt - 1));
        Expect("an expiry that a renewal has overtaken");

        LockCommand.Renew delayed = new(holder.Id, holder.Sequence, holder.Timeout, HoldsNothing: true, holder.Owner, names, []);
        table.Apply(delayed, next, now);
        Expect("a delayed request");

        LockCommand.Renew rival = delayed with { Session = Guid.Empty, Releases = names, Acquires = names };
        ThrowUnless(table.Apply(rival, next, now).Tokens.All(token => token == RenewResult.Taken), GivenAway, () => "to a rival");
        Expect("a rival's release");

        LockCommand.Renew renewal = delayed with { Sequence = holder.Sequence + 1, HoldsNothing = false, Releases = [] };
        long restored = Epochs.IndexOf(Epochs.Begin(DateTimeOffset.UtcNow, default, new LogIndex(next))).Value;
        ThrowUnless(table.Apply(renewal, restored, now).Status != RenewStatus.Renewed, "a lock outlives a restore", () => holder.Owner);

        table.Apply(new LockCommand.Expire(holder.Id, holder.RenewedAt));
        ThrowUnless(table.Apply(renewal, next, now).Status != RenewStatus.Renewed, "an expired session is renewed", () => holder.Owner);

        // The freed locks are kept for their waiters.
        string[] kept = [.. QueuesOf(table).All.Where(q => q.Waiters.Any(waiter => !waiter.Session.IsAbsent)).Select(q => q.Name)];
        RenewResult late = table.Apply(rival with { Sequence = rival.Sequence + 1, Acquires = kept }, next, now);
        ThrowUnless(late.Tokens.All(token => token == RenewResult.Taken), "a waiter is overtaken", () => string.Join(", ", kept));

        void Expect(string cause) => ThrowUnless(holder.Locks.Count == names.Length, GivenAway, () => $"by {cause}");
    }
}
