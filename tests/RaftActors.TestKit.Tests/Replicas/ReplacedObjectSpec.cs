using System.Collections;
using System.Collections.Concurrent;
using System.Data;
using System.Runtime.CompilerServices;
using System.Text;
using System.Text.Json.Nodes;
using Microsoft.Extensions.Caching.Memory;
using Microsoft.Extensions.Options;
using RaftActors.Protocol;
using RaftActors.TestKit.Tests.Tables;
using static RaftActors.TestKit.Tests.Replicas.Clusters;

namespace RaftActors.TestKit.Tests.Replicas;

/// <summary>Each use of a singleton, in each way in which an object is replaced. The state is large, and the payments come late.</summary>
public sealed class ReplacedObjectSpec
{
    private const int EarlierCommands = 300;

    private static readonly Dictionary<string, Func<Func<Till>>> Mistakes = new()
    {
        ["derived list"] = With(() => new Lines(), s => new((_, c) => s.Add(c.Amount), _ => s.Sum())),
        ["derived map"] = With(() => new Sums(), s => new((_, c) => s.AddOrUpdate(1, c.Amount, (_, v) => v + c.Amount), _ => s[1])),
        ["grid"] = With(() => new long[2, 2], s => new((_, c) => s[1, 1] += c.Amount, _ => s[1, 1])),
        ["span"] = With(() => new long[1], s => new((_, c) => s.AsSpan()[0] += c.Amount, _ => s[0])),
        ["heap"] = With(() => new PriorityQueue<long, int>(), s => new((_, c) => s.Enqueue(c.Amount, c.Id), _ => s.Count * 100)),
        ["text"] = With(() => new StringBuilder(), s => new((_, _) => s.Append('x'), _ => s.Length * 100)),
        ["bytes"] = With(() => new MemoryStream(), s => new((_, _) => s.WriteByte(1), _ => s.Length * 100)),
        ["bits"] = With(() => new BitArray(0), s => new((_, _) => s.Length++, _ => s.Length * 100)),
        ["box"] = With(() => new StrongBox<long>(), s => new((_, c) => s.Value += c.Amount, _ => s.Value)),
        ["document"] = With(() => new JsonArray(), s => new((_, c) => s.Add(c.Amount), _ => s.Count * 100)),
        ["table"] = With(() => new DataTable(), s => new((_, _) => s.Rows.Add(), _ => s.Rows.Count * 100)),
        ["cache"] = With(NewCache, s => new((_, c) => s.Set(1, s.Get<long>(1) + c.Amount), _ => s.Get<long>(1))),
        ["options"] = With(() => Options.Create(new Tally()), s => new((_, c) => s.Value.Sum += c.Amount, _ => s.Value.Sum)),
        ["in an own list"] = With(() => new Tally(), s => InList([s])),
        ["duplicates"] = With(() => new HashSet<int>(), s => new((t, c) => t.Book(s.Add(c.Id) ? c : c with { Amount = 0 }))),
        ["numbers"] = With(() => new Tally(), s => new((t, c) => t.Book(c with { Id = (int)s.Next() }))),
        ["random"] = With(() => new Random(1), s => new((t, c) => t.Book(c with { Id = s.Next(1000) }))),
        ["handlers"] = With(() => new Tally(), s => Notifying([c => s.Sum += c.Amount], () => s.Sum)),
        ["limit"] = With(() => new Tally(), s => new((t, c) => t.Book(s.Spend(c)))),
    };

    private static readonly Dictionary<string, Func<Func<Till>>> Harmless = new()
    {
        ["counter"] = Beside(() => new Tally(), s => _ => s.Sum++),
        ["atomic counter"] = Beside(() => new Tally(), s => _ => s.Next()),
        ["counts by key"] = Beside(() => new Dictionary<int, int>(), s => c => s[c.Id] = s.GetValueOrDefault(c.Id) + 1),
        ["latest payments"] = Beside(() => new Tally(), s => s.Record),
        ["listeners"] = Beside(() => new List<Tally> { new() }, s => c => s.ForEach(tally => tally.Record(c))),
        ["warning once"] = Beside(() => new HashSet<long>(), s => c => TextWriter.Null.Write(s.Add(c.Amount) ? "new" : "")),
        ["sampled log"] = Beside(() => new Tally(), s => _ => TextWriter.Null.Write(++s.Sum % 1000 == 0 ? "another thousand" : "")),
        ["counts by lookup"] = Beside(() => new Sums(), s => c => s[c.Id] = s.TryGetValue(c.Id, out long count) ? count + 1 : 1),
        ["memo"] = With(() => new Sums(), s => new((t, c) => t.Book(c with { Amount = s.GetOrAdd(c.Id, c.Amount) }))),
        ["cached answer"] = With(NewCache, s => new((t, c) => s.Remove(t.Book(c)), t => s.GetOrCreate(true, _ => t.Balance))),
    };

    public enum Cause
    {
        EarlyThrow,
        LateThrow,
        Skip,
        Migration,
    }

    public static TheoryData<string, Cause> EachMistake => Combine(Mistakes.Keys);

    public static TheoryData<string, Cause> EachHarmlessUse => Combine(Harmless.Keys);

    [Theory]
    [MemberData(nameof(EachMistake))]
    public void State_in_a_singleton_must_stop_the_member_until_its_process_restarts(string use, Cause cause)
    {
        using Node node = new(Mistakes[use], cause);

        string? reason = node.Cluster.Until(One, StreamHealth.Failed).FailureReason;
        Assert.Contains("its predecessor", reason, StringComparison.Ordinal);
        node.RestartProcess(version: 0);
        node.AssertServes(300);
    }

    [Theory]
    [MemberData(nameof(EachHarmlessUse))]
    public void Metrics_and_caches_in_a_singleton_must_stop_nothing(string use, Cause cause)
    {
        using Node node = new(Harmless[use], cause);

        node.AssertServes(300);
        node.Cluster.Send(new Payment(5, 100));
        node.AssertServes(400);
    }

    [Theory]
    [InlineData(Cause.LateThrow)]
    [InlineData(Cause.Skip)]
    public void Replay_after_a_snapshot_must_be_judged_by_what_Save_returns(Cause cause)
    {
        using (Node correct = new(With(() => new Tally(), s => new SavedTill((t, c) => _ = ++s.Sum > 0 && t.Book(c))), cause))
        {
            correct.AssertServes(300);
        }

        using Node wrong = new(With(() => new HashSet<int>(), s => new SavedTill((t, c) => _ = s.Add(c.Id) && t.Book(c))), cause);
        Assert.Contains("Till.Accounts differs", wrong.Cluster.Until(One, StreamHealth.Failed).FailureReason, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(Cause.EarlyThrow, true, 3 + 3)]
    [InlineData(Cause.LateThrow, false, 4 + 3)]
    [InlineData(Cause.LateThrow, true, 4 + 4 + 3)]
    public void Only_a_half_changed_state_and_a_shared_field_that_is_read_must_cost_a_second_replay(Cause cause, bool isRead, int calls)
    {
        Tally tally = new();
        using Node node = new(Beside(() => tally, s => isRead ? _ => TextWriter.Null.Write(++s.Sum) : _ => s.Sum++), cause);

        Assert.Equal(calls, tally.Sum);
    }

    private static MemoryCache NewCache() => new(new MemoryCacheOptions());

    private static Till InList(List<Tally> own) => new((_, c) => own[0].Sum += c.Amount, _ => own[0].Sum);

    private static Till Notifying(List<Action<Payment>> handlers, Func<long> total) => new((_, c) => handlers[0](c), _ => total());

    /// <summary>The outer function starts a process, and the inner one is its factory.</summary>
    private static Func<Func<Till>> With<T>(Func<T> singleton, Func<T, Till> till) => () =>
    {
        T shared = singleton();
        return () => till(shared);
    };

    private static Func<Func<Till>> Beside<T>(Func<T> singleton, Func<T, Action<Payment>> use) => With(singleton, shared =>
    {
        Action<Payment> note = use(shared);
        return new((till, payment) =>
        {
            till.Book(payment);
            note(payment);
        });
    });

    private static TheoryData<string, Cause> Combine(IEnumerable<string> uses)
    {
        TheoryData<string, Cause> cases = [];
        uses.ToList().ForEach(use => Array.ForEach(Enum.GetValues<Cause>(), cause => cases.Add(use, cause)));
        return cases;
    }

    /// <summary>A negative ID throws before the payment is booked, and a negative amount after that.</summary>
    internal sealed record Payment(int Id, long Amount);

    private sealed class Lines : List<long>;

    private sealed class Sums : ConcurrentDictionary<int, long>;

    private sealed class Tally
    {
        private readonly Queue<Payment> _latest = new();
        private long _last;

        public long Sum { get; set; }

        public long Next() => Interlocked.Increment(ref _last);

        public Payment Spend(Payment payment) => (Sum += payment.Amount) < 10_000 ? payment : throw new CommandRejectedException("limit");

        public void Record(Payment payment)
        {
            _latest.Enqueue(payment);
            if (_latest.Count > 100)
            {
                _latest.Dequeue();
            }
        }
    }

    private class Till(Action<Till, Payment> pay, Func<Till, long>? total = null) : IStateMachine<Payment, long>
    {
        public int StateMachineVersion { get; set; }

        public long Balance => Accounts.Sum();

        protected long[] Accounts { get; set; } = new long[20_000];

        public bool Book(Payment payment)
        {
            Accounts[^(payment.Id + 1)] += payment.Amount;
            return true;
        }

        public long Apply(Payment command)
        {
            ArgumentOutOfRangeException.ThrowIfNegative(command.Id);
            if (command.Amount != 0)
            {
                pay(this, command);
            }

            ArgumentOutOfRangeException.ThrowIfNegative(command.Amount);
            return 0;
        }

        public object? Query(object query) => total?.Invoke(this) ?? Balance;

        public void OnVersionRaised(int previous, int current) => Apply(new(4, -7));
    }

    /// <summary>Its Load puts the same amounts into other places. What it saves is too large to be hashed between commands.</summary>
    private sealed class SavedTill(Action<Till, Payment> pay) : Till(pay), ISnapshotOf<long[]>
    {
        public long[] Save() => [.. Accounts.OrderDescending().Select(amount => long.MaxValue - amount)];

        public void Load(long[] state) => Accounts = Array.ConvertAll(state, saved => long.MaxValue - saved);
    }

    /// <summary>A single node that has taken three payments of 100, and has then replaced its state machine.</summary>
    private sealed class Node : IDisposable
    {
        private readonly Func<Func<Till>> _startProcess;
        private Func<Till> _factory;
        private int _version;

        public Node(Func<Func<Till>> startProcess, Cause cause)
        {
            (_startProcess, _factory) = (startProcess, startProcess());
            Cluster = Start(1, Create, cause == Cause.Skip ? StopOnException : "", members: 1);
            Cluster.Serving();
            for (int i = 0; i < EarlierCommands; i++)
            {
                Cluster.BeginPropose(One, new Payment(0, 0));
            }

            Cluster.Send(new Payment(1, 100));
            if (Cluster.TypedStateMachine<Till>(One) is SavedTill)
            {
                Cluster.SnapshotAll();
            }

            Cluster.Send(new Payment(2, 100));
            Cluster.Send(new Payment(3, 100));
            AssertServes(300);
            Replace(cause);
            Cluster.Pass(5);
        }

        public LocalCluster Cluster { get; }

        public void RestartProcess(int version)
        {
            Cluster.Crash(One);
            (_factory, _version) = (_startProcess(), version);
            Cluster.Restart(One);
        }

        public void AssertServes(long balance) => Assert.Equal(balance, Cluster.Query<long>(Cluster.Serving(), "balance"));

        public void Dispose() => Cluster.Dispose();

        private Till Create(NodeId member)
        {
            Till till = _factory();
            till.StateMachineVersion = _version;
            return till;
        }

        private void Replace(Cause cause)
        {
            if (cause == Cause.Migration)
            {
                RestartProcess(version: 1);
                return;
            }

            LogIndex entry = Cluster.Status(One).LastEntry.Index.Next;
            Cluster.BeginPropose(One, new Payment(cause == Cause.EarlyThrow ? -1 : 4, -7));
            if (cause == Cause.Skip)
            {
                Cluster.Until(One, StreamHealth.Failed);
                Assert.Equal(RepairOutcome.Done, Cluster.Skip(entry).Outcome);
            }
        }
    }
}
