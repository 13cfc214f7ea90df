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
    [InlineData(typeof(Before.Written), typeof(After.Written))]
    public void Other_hash_function_must_not_be_comparable(Type before, Type after) => Assert.NotEqual(Of(before), Of(after));

    [Theory]
    [InlineData(typeof(Before.Tagged), typeof(After.Tagged))]
    [InlineData(typeof(Before.Keyed), typeof(After.Keyed))]
    [InlineData(typeof(Before.Tracked), typeof(After.Tracked))]
    [InlineData(typeof(Before.Replying), typeof(After.Replying))]
    public void Other_logic_must_stay_comparable(Type before, Type after) => Assert.Equal(Of(before), Of(after));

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

    internal static class Before
    {
        internal sealed class Summed : IStateMachine<Add, bool>
        {
            private long _sum;

            public bool Apply(Add command)
            {
                long next = command.Amount * 31;
                _sum += next;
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
                long next = command.Amount * 33;
                _sum += next;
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
