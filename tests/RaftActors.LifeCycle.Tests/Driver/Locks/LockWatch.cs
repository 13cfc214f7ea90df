using RaftActors.Coordination;
using RaftActors.Coordination.Holder;
using RaftActors.Coordination.Table;
using RaftActors.Tests.Shared.Virtual;
using static RaftActors.LifeCycle.Tests.Driver.Locks.LockInternals;
using static RaftActors.LifeCycle.Tests.Model.ViolationException;

namespace RaftActors.LifeCycle.Tests.Driver.Locks;

/// <summary>
/// Compares what each node trusts with the lock table of each member. That covers all leases and locks, also those of shards and of
/// Akka.Cluster, and needs no second holder who happens to ask at the wrong moment.
/// </summary>
internal sealed class LockWatch(Cluster cluster, Calm calm)
{
    // A node that is stopping still counts, although it is no longer among the running ones.
    private readonly Dictionary<Machine, (string Node, LockClient Client)> _clients = [];
    private readonly TableProbe _probe = new(cluster);
    private int _rounds;

    /// <summary>How long the voters keep the session of a silent node, as the manual gives it.</summary>
    public TimeSpan Timeout => TimeSpan.FromSeconds(cluster.Plan.IsSharded ? 11 : 20);

    private LockStateMachine[] Members =>
        [.. cluster.Running.Where(node => !node.Machine!.IsKilled).Select(MachineOf).OfType<LockStateMachine>()];

    /// <summary>The length of a lock's queue at the member that has the longest.</summary>
    public int WaitersOf(string name) => Members.SelectMany(member => QueuesOf(TableOf(member)).All)
        .Where(queue => queue.Name == name).Select(queue => queue.Waiters.Count).DefaultIfEmpty().Max();

    public async Task CheckAsync()
    {
        LockStateMachine[] members = Members;
        Array.ForEach(members, member => CheckTable(TableOf(member)));
        CheckExpiries(members);
        foreach (ServiceNode node in cluster.Running.Where(node => !node.Machine!.IsKilled))
        {
            _clients.TryAdd(node.Machine!, ($"{node}", node.Get<RaftLocks>().Client));
        }

        foreach ((string node, LockClient client) in _clients.Where(entry => !entry.Key.IsKilled).Select(entry => entry.Value))
        {
            CheckHolder(node, client, members);
        }

        if (members.Length > 0 && ++_rounds % 4 == 0)
        {
            await _probe.RunAsync(cluster.OneOf(members), Timeout);
        }
    }

    private static void CheckHolds(string node, Guid id, Claim[] trusted, LockStateMachine member)
    {
        LogIndex reached = ReachedBy(member);
        LockSession? session = SessionsOf(TableOf(member)).GetValueOrDefault(id);

        // One that was granted in a lost history is trusted until the next renewal.
        foreach (Claim claim in trusted.Where(c => c.Token <= reached.Value && !Epochs.MayBeApart(new LogIndex(c.Token), reached)))
        {
            bool isKept = session?.Locks.GetValueOrDefault(claim.Name).Token == claim.Token;
            ThrowUnless(isKept, "a trusted lock is not in the table", () => $"{node} has '{claim.Name}' with token {claim.Token}");
        }
    }

    private void CheckTable(LockTable table)
    {
        Guid[] expiring = ExpiredAt(table, MonotonicClock.Read() + Timeout);

        // The others are the records of an Akka.Cluster's foundation, which have a timeout of their own.
        foreach (LockSession session in SessionsOf(table).Values.Where(s => s.Owner.StartsWith("akka", StringComparison.Ordinal)))
        {
            ThrowUnless(expiring.Contains(session.Id), "a lock expires late", () => $"the session of {session.Owner} outlasts the timeout");

            // A waiter is passed over in a queue. It leaves that by a renewal, which shows that it is present.
            ThrowUnless(!session.IsAbsent || session.Places.Count > 0, "a waiter is overtaken", () => $"{session.Owner} stays passed over");
            bool isOfOneEpoch = session.Locks.Values.All(hold => !Epochs.MayBeApart(new(hold.Token), new(session.RenewedAt)));
            ThrowUnless(isOfOneEpoch, "a lock outlives a restore", () => $"the session of {session.Owner} was renewed");
        }
    }

    /// <summary>The leader frees what is overdue.</summary>
    private void CheckExpiries(LockStateMachine[] members)
    {
        TimeSpan slack = TimeSpan.FromSeconds(2);
        if (members.Length > 0 && calm.HasLastedSince(EventLoop.Current.Now - slack))
        {
            IEnumerable<Guid> forgotten = members.Select(member => ExpiredAt(TableOf(member), MonotonicClock.Read() - slack).AsEnumerable())
                .Aggregate(Enumerable.Intersect);
            ThrowUnless(!forgotten.Any(), "a lock expires late", () => $"a session has been overdue for {slack.TotalSeconds} s");
        }
    }

    private void CheckHolder(string node, LockClient client, LockStateMachine[] members)
    {
        HolderSession holder = HolderOf(client);
        Claim[] trusted = Array.FindAll([.. HeldBy(holder).Values], client.IsHeld);
        if (trusted.Length > 0)
        {
            TimeSpan left = ValidityOf(holder) - MonotonicClock.Read();
            ThrowUnless(left > TimeSpan.Zero, "a lock is trusted too long", () => $"{node} has not renewed '{trusted[0].Name}'");
            bool isFresh = left > Timeout * 0.6 || !calm.HasLastedSince(EventLoop.Current.Now - (Timeout / 5));
            ThrowUnless(isFresh, "a lock is renewed late", () => $"{node} would lose '{trusted[0].Name}' in {left.TotalSeconds} s");
        }

        foreach (LockStateMachine member in members)
        {
            CheckHolds(node, IdOf(holder), trusted, member);
            LockTable table = TableOf(member);
            if (SessionsOf(table).GetValueOrDefault(IdOf(holder)) is { } session && session.Sequence >= SequenceOf(holder))
            {
                CheckLatest(node, holder, session, table, isTrusted: trusted.Length > 0);
            }
        }
    }

    /// <summary>For a table that has applied the holder's latest request.</summary>
    private void CheckLatest(string node, HolderSession holder, LockSession session, LockTable table, bool isTrusted)
    {
        // If nothing more is renewed, the holder gives up a fifth of the timeout before any member would free its locks.
        TimeSpan safeUntil = ValidityOf(holder) + (Timeout / 5) - TimeSpan.FromMilliseconds(1);
        bool isSafe = !isTrusted || !ExpiredAt(table, safeUntil).Contains(session.Id);
        ThrowUnless(isSafe, "a lock is trusted too long", () => $"a member would expire the session of {node} before that has stopped");
        string? orphan = session.Locks.Keys.FirstOrDefault(name => !IsWanted(holder, name));
        ThrowUnless(orphan is null, "a lock is kept for nobody", () => $"the session of {node} has '{orphan}'");
    }
}
