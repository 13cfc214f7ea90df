using System.Text.Json;
using RaftActors.Features.Comparison;
using RaftActors.Internal.Members.FsmCaller.Inspection;

namespace RaftActors.Tests.Members.FsmCaller.Inspection;

/// <summary>Two builds' hashes are comparable unless the code that computes them differs, whatever its fields are called.</summary>
[Trait("Tier", "Quick")]
public sealed class HashFunctionSpec
{
    [Theory]
    [InlineData(typeof(Before.Summed), typeof(After.Summed))]
    [InlineData(typeof(Before.Bucketed), typeof(After.Bucketed))]
    [InlineData(typeof(Before.Chained), typeof(After.Chained))]
    [InlineData(typeof(Before.Probed), typeof(After.Probed))]
    [InlineData(typeof(Before.PerKey), typeof(After.PerKey))]
    [InlineData(typeof(Before.Written), typeof(After.Written))]
    public void Other_hash_function_must_not_be_comparable(Type before, Type after) => Assert.NotEqual(Of(before), Of(after));

    [Theory]
    [InlineData(typeof(Bank), typeof(BankWithOtherFee))]
    [InlineData(typeof(Before.Tagged), typeof(After.Tagged))]
    [InlineData(typeof(Before.Keyed), typeof(After.Keyed))]
    [InlineData(typeof(Before.Counted), typeof(After.Counted))]
    [InlineData(typeof(Before.Tracked), typeof(After.Tracked))]
    [InlineData(typeof(Before.Replying), typeof(After.Replying))]
    public void Other_logic_must_stay_comparable(Type before, Type after) => Assert.Equal(Of(before), Of(after));

    [Fact]
    public void Handlers_must_differ_if_a_static_constant_does() =>
        Assert.NotEqual(HashFunction.OfHandlers(typeof(Before.Counted)), HashFunction.OfHandlers(typeof(After.Counted)));

    [Theory]
    [InlineData(10UL, false)]
    [InlineData(11UL, true)]
    public void Outcomes_must_be_checked_only_if_a_hash_with_another_basis_differs(ulong hash, bool contradicts)
    {
        Checkpoint stored = new([new(Basis: 1, Hash: 10), new(Basis: 3, Hash: 20)], Code: 1, "a");
        Checkpoint replay = new([new(Basis: 2, hash), new(Basis: 3, Hash: 21)], Code: 2, "a");

        Assert.Equal(contradicts, stored.Contradiction(replay) is not null);
    }

    private static ulong Of(Type machine) => Assert.NotNull(HashFunction.Of(machine, machine.GetMethod("StateHash")!));

    internal sealed record Add(long Amount);

    internal sealed record Find(long Key) : IQuery<long>;

    internal sealed record Deposit(int Account, long Amount);

    /// <summary>The example of the manual.</summary>
    internal sealed class Bank : IStateMachine<Deposit, long>
    {
        private const long Fee = 1;
        private long _balance, _sum;

        public long Apply(Deposit command)
        {
            _balance += command.Amount - Fee;                  // state: an edit here is reported if it changes the hash
            _sum = (_sum * 31) + command.Account + _balance;   // a hash field: an edit here suspends the comparison
            return _balance;
        }

        public ulong StateHash() => (ulong)(_sum ^ _balance);
    }

    internal sealed class BankWithOtherFee : IStateMachine<Deposit, long>
    {
        private long _balance, _sum;

        public long Apply(Deposit command)
        {
            _balance += command.Amount - 2;
            _sum = (_sum * 31) + command.Account + _balance;
            return _balance;
        }

        public ulong StateHash() => (ulong)(_sum ^ _balance);
    }

    internal static class Before
    {
        internal sealed class Summed : IStateMachine<Add, bool>
        {
            private long _sum;

            public bool Apply(Add command)
            {
                _sum += command.Amount * 31;
                return true;
            }

            public ulong StateHash() => (ulong)_sum;
        }

        /// <summary>The hash is computed from a field that <c>StateHash</c> does not read itself.</summary>
        internal sealed class Bucketed : IStateMachine<Add, bool>
        {
            private long _sum;

            private long[] Buckets { get; } = new long[4];

            public bool Apply(Add command)
            {
                Buckets[command.Amount & 3] += 31;
                Fold();
                return true;
            }

            public ulong StateHash() => (ulong)_sum;

            private void Fold() => _sum = Buckets.Sum();
        }

        internal sealed class Chained : IStateMachine<Add, ulong>
        {
            private ulong _head;

            public ulong Apply(Add command) => _head = (_head * 31) + (ulong)command.Amount;

            public ulong StateHash() => _head;
        }

        /// <summary>A library reads the members of its state.</summary>
        internal sealed class Written : IStateMachine<Add, object>
        {
            private Account _account = new(0);

            public object Apply(Add command) => _account = _account with { Balance = command.Amount };

            public ulong StateHash() => (ulong)JsonSerializer.SerializeToElement(_account).GetRawText().Length;

            private sealed record Account(long Balance);
        }

        internal sealed class Tagged : IStateMachine<Add, long>
        {
            private long _hashtags;

            public long Apply(Add command) => _hashtags += command.Amount;

            public ulong StateHash() => (ulong)_hashtags;
        }

        /// <summary>Its running hash is updated in a method of its own.</summary>
        internal sealed class Tracked : IStateMachine<Add, bool>
        {
            private long _sum;

            public bool Apply(Add command)
            {
                Track(command.Amount);
                return true;
            }

            public ulong StateHash() => (ulong)_sum;

            private void Track(long amount) => _sum = (_sum * 31) + amount;
        }

        /// <summary>Only a query shows its state.</summary>
        internal sealed class Keyed : IStateMachine<Add, bool>, IAnswer<Find, long>
        {
            private readonly Dictionary<long, long> _values = [];

            public bool Apply(Add command)
            {
                _values[command.Amount] = 1;
                return true;
            }

            public long Answer(Find query) => _values.TryGetValue(query.Key, out long value) ? value : 0;

            public ulong StateHash() => (ulong)_values.Values.Sum();
        }

        internal sealed class Probed : IStateMachine<Add, bool>, IAnswer<Find, long>
        {
            private long _sum;

            public bool Apply(Add command)
            {
                _sum += command.Amount * 31;
                return true;
            }

            public long Answer(Find query) => (long)StateHash();

            public ulong StateHash() => (ulong)_sum;
        }

        internal sealed class PerKey : IStateMachine<Add, bool>, IAnswer<Find, long>
        {
            private readonly Dictionary<long, ulong> _tags = [];

            public bool Apply(Add command)
            {
                _tags[command.Amount] = (ulong)command.Amount * 31;
                return true;
            }

            public long Answer(Find query) => (long)_tags[query.Key];

            public ulong StateHash() => _tags.Values.Aggregate(0UL, (sum, tag) => sum ^ tag);
        }

        internal sealed class Counted : IStateMachine<Add, bool>, IAnswer<Find, long>
        {
            private static readonly decimal Fee = 31;
            private long _count;
            private long _sum;

            public bool Apply(Add command)
            {
                _count += (long)Fee;
                _sum += command.Amount;
                return true;
            }

            public long Answer(Find query) => _count;

            public ulong StateHash() => (ulong)(_count ^ _sum);
        }

        internal sealed class Replying : IStateMachine
        {
            private long _count;

            public void Apply(CommittedEntries entries)
            {
                foreach (CommittedEntry entry in entries)
                {
                    entry.Reply(BitConverter.GetBytes(_count += entry.Data.Length));
                }
            }

            public ulong StateHash() => (ulong)_count;
        }
    }

    internal static class After
    {
        internal sealed class Summed : IStateMachine<Add, bool>
        {
            private long _sum;

            public bool Apply(Add command)
            {
                _sum += command.Amount * 33;
                return true;
            }

            public ulong StateHash() => (ulong)_sum;
        }

        internal sealed class Bucketed : IStateMachine<Add, bool>
        {
            private long _sum;

            private long[] Buckets { get; } = new long[4];

            public bool Apply(Add command)
            {
                Buckets[command.Amount & 3] += 33;
                Fold();
                return true;
            }

            public ulong StateHash() => (ulong)_sum;

            private void Fold() => _sum = Buckets.Sum();
        }

        internal sealed class Chained : IStateMachine<Add, ulong>
        {
            private ulong _head;

            public ulong Apply(Add command) => _head = (_head * 33) + (ulong)command.Amount;

            public ulong StateHash() => _head;
        }

        internal sealed class Written : IStateMachine<Add, object>
        {
            private Account _account = new(0);

            public object Apply(Add command) => _account = _account with { Balance = command.Amount };

            public ulong StateHash() => (ulong)JsonSerializer.SerializeToElement(_account).GetRawText().Length;

            private sealed record Account(long Balance, int Level = 0);
        }

        internal sealed class Tagged : IStateMachine<Add, long>
        {
            private long _hashtags;

            public long Apply(Add command) => _hashtags += command.Amount - 1;

            public ulong StateHash() => (ulong)_hashtags;
        }

        internal sealed class Tracked : IStateMachine<Add, bool>
        {
            private long _sum;

            public bool Apply(Add command)
            {
                Track(command.Amount - 1);
                return true;
            }

            public ulong StateHash() => (ulong)_sum;

            private void Track(long amount) => _sum = (_sum * 31) + amount;
        }

        internal sealed class Keyed : IStateMachine<Add, bool>, IAnswer<Find, long>
        {
            private readonly Dictionary<long, long> _values = [];

            public bool Apply(Add command)
            {
                _values[command.Amount] = 2;
                return true;
            }

            public long Answer(Find query) => _values.TryGetValue(query.Key, out long value) ? value : 0;

            public ulong StateHash() => (ulong)_values.Values.Sum();
        }

        internal sealed class Probed : IStateMachine<Add, bool>, IAnswer<Find, long>
        {
            private long _sum;

            public bool Apply(Add command)
            {
                _sum += command.Amount * 33;
                return true;
            }

            public long Answer(Find query) => (long)StateHash();

            public ulong StateHash() => (ulong)_sum;
        }

        internal sealed class PerKey : IStateMachine<Add, bool>, IAnswer<Find, long>
        {
            private readonly Dictionary<long, ulong> _tags = [];

            public bool Apply(Add command)
            {
                _tags[command.Amount] = (ulong)command.Amount * 33;
                return true;
            }

            public long Answer(Find query) => (long)_tags[query.Key];

            public ulong StateHash() => _tags.Values.Aggregate(0UL, (sum, tag) => sum ^ tag);
        }

        internal sealed class Counted : IStateMachine<Add, bool>, IAnswer<Find, long>
        {
            private static readonly decimal Fee = 33;
            private long _count;
            private long _sum;

            public bool Apply(Add command)
            {
                _count += (long)Fee;
                _sum += command.Amount;
                return true;
            }

            public long Answer(Find query) => _count;

            public ulong StateHash() => (ulong)(_count ^ _sum);
        }

        internal sealed class Replying : IStateMachine
        {
            private long _count;

            public void Apply(CommittedEntries entries)
            {
                foreach (CommittedEntry entry in entries)
                {
                    entry.Reply(BitConverter.GetBytes(_count += entry.Data.Length - 1));
                }
            }

            public ulong StateHash() => (ulong)_count;
        }
    }
}
