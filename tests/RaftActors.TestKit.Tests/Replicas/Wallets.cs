using System.Globalization;

namespace RaftActors.TestKit.Tests.Replicas;

/// <summary>Builds of one application, whose only command is converted to decimal.</summary>
internal static class Wallets
{
    /// <summary>As .NET 10 converts a double.</summary>
    public static decimal Rounded(double amount) => Parse(amount, "G15");

    /// <summary>With further digits, as .NET 11 does.</summary>
    public static decimal Exact(double amount) => Parse(amount, "G25");

    private static decimal Parse(double amount, string format) =>
        decimal.Parse(amount.ToString(format, CultureInfo.InvariantCulture), NumberStyles.Float, CultureInfo.InvariantCulture);

    public sealed record Book(double Amount);

    public sealed record Receipt(decimal Balance);

    public sealed record Purse(decimal Balance, Dictionary<string, int> Counts);

    /// <summary>Shows nothing of its state but its results.</summary>
    public class Wallet(Func<double, decimal> convert, int version = 0) : IStateMachine<Book, Receipt>
    {
        public decimal Balance { get; set; }

        public int StateMachineVersion => version;

        public virtual Receipt Apply(Book command) => Balance + convert(command.Amount) is >= 0 and var balance
            ? new(Balance = balance)
            : throw new CommandRejectedException("The balance is too low.");

        public object? Query(object query) => Balance;
    }

    public class Saved(Func<double, decimal> convert, int version = 0) : Wallet(convert, version), ISnapshotOf<Purse>
    {
        public Purse Save() => new(Balance, new() { ["b"] = 2, ["a"] = 1 });

        public void Load(Purse state) => Balance = state.Balance;
    }

    public sealed class Hashed(Func<double, decimal> convert, int version = 0) : Saved(convert, version), IStateMachine<Book, Receipt>
    {
        public ulong StateHash() => (ulong)decimal.GetBits(Balance)[0];
    }

    public sealed class HashedOtherwise(Func<double, decimal> convert) : Saved(convert), IStateMachine<Book, Receipt>
    {
        public ulong StateHash() => (ulong)decimal.GetBits(Balance)[0] * 31;
    }

    public sealed class Summed(Func<double, decimal> convert) : Wallet(convert), IStateMachine<Book, Receipt>
    {
        private ulong _sum;

        public override Receipt Apply(Book command)
        {
            _sum = (_sum * 31) + 1;
            return base.Apply(command);
        }

        public ulong StateHash() => _sum;
    }

    public sealed class SummedOtherwise(Func<double, decimal> convert) : Wallet(convert), IStateMachine<Book, Receipt>
    {
        private ulong _sum;

        public override Receipt Apply(Book command)
        {
            _sum = (_sum * 33) + 1;
            return base.Apply(command);
        }

        public ulong StateHash() => _sum;
    }

    public sealed class Streamed(Func<double, decimal> convert, int version = 0) : Wallet(convert, version), IStreamedSnapshots
    {
        public Task SaveSnapshotAsync(Stream destination, CancellationToken cancellationToken)
        {
            new BinaryWriter(destination).Write(Balance);
            return Task.CompletedTask;
        }

        public async Task LoadSnapshotAsync(Stream source, CancellationToken cancellationToken)
        {
            byte[] bytes = new byte[sizeof(decimal)];
            await source.ReadExactlyAsync(bytes, cancellationToken);
            Balance = new BinaryReader(new MemoryStream(bytes)).ReadDecimal();
        }
    }

    /// <summary>Its state has other names, and a further member.</summary>
    public static class Renamed
    {
        [FormerName("Purse")]
        public sealed record Funds([FormerName("Balance")] decimal Total, Dictionary<string, int> Counts, string Currency = "EUR");

        public sealed class Saved(Func<double, decimal> convert) : Wallet(convert), ISnapshotOf<Funds>
        {
            public Funds Save() => new(Balance, new() { ["a"] = 1, ["b"] = 2 });

            public void Load(Funds state) => Balance = state.Total;
        }
    }

    /// <summary>A member of its state has another type, whose order counts.</summary>
    public static class Retyped
    {
        public sealed record Purse(decimal Balance, SortedDictionary<string, int> Counts);

        public sealed class Saved(Func<double, decimal> convert) : Wallet(convert), ISnapshotOf<Purse>
        {
            public Purse Save() => new(Balance, new(StringComparer.Ordinal) { ["a"] = 1, ["b"] = 2 });

            public void Load(Purse state) => Balance = state.Balance;
        }
    }

    public static class Numbered
    {
        public enum BookingSide { Credit, Debit }

        public sealed class Sided(Func<double, decimal> convert) : Wallet(convert), IStateMachine<Book, Receipt>
        {
            private BookingSide _last;

            public override Receipt Apply(Book command)
            {
                _last = command.Amount < 0 ? BookingSide.Debit : BookingSide.Credit;
                return base.Apply(command);
            }

            public ulong StateHash() => (ulong)_last;
        }
    }

    public static class Renumbered
    {
        public enum BookingSide { Debit, Credit }

        public sealed class Sided(Func<double, decimal> convert) : Wallet(convert), IStateMachine<Book, Receipt>
        {
            private BookingSide _last;

            public override Receipt Apply(Book command)
            {
                _last = command.Amount < 0 ? BookingSide.Debit : BookingSide.Credit;
                return base.Apply(command);
            }

            public ulong StateHash() => (ulong)_last;
        }
    }

    public sealed class Totalled(Func<double, decimal> convert) : Wallet(convert), IStateMachine<Book, Receipt>
    {
        public ulong Sum { get; private set; }

        public override Receipt Apply(Book command)
        {
            Sum = (Sum * 31) + 1;
            return base.Apply(command);
        }

        public ulong StateHash() => Sum;
    }

    public sealed class TotalledOtherwise(Func<double, decimal> convert) : Wallet(convert), IStateMachine<Book, Receipt>
    {
        public ulong Sum { get; private set; }

        public override Receipt Apply(Book command)
        {
            Sum = (Sum * 33) + 1;
            return base.Apply(command);
        }

        public ulong StateHash() => Sum;
    }

    public sealed record Bookings(decimal Balance, List<double> Amounts);

    public class Listed(Func<double, decimal> convert) : Wallet(convert), ISnapshotOf<Bookings>
    {
        protected List<double> Amounts { get; private set; } = [];

        public override Receipt Apply(Book command)
        {
            Receipt receipt = base.Apply(command);
            Amounts.Add(command.Amount);
            return receipt;
        }

        public virtual Bookings Save() => new(Balance, Amounts);

        public void Load(Bookings state) => (Balance, Amounts) = (state.Balance, state.Amounts);
    }

    /// <summary>It has the same state, and writes the same snapshots.</summary>
    public sealed class ListedCopy(Func<double, decimal> convert) : Listed(convert)
    {
        public override Bookings Save() => new(Balance, [.. Amounts]);
    }

    public static class Before
    {
        public class Lister(bool copies) : Listed(Rounded)
        {
            public override Bookings Save() => new(Balance, copies ? [.. Amounts] : Amounts);
        }

        /// <summary>It has no snapshots, and ignores the bookings that its database has already.</summary>
        public class Mirror(Dictionary<double, decimal> database) : Wallet(Rounded)
        {
            public override Receipt Apply(Book command)
            {
                database.TryAdd(command.Amount, Rounded(command.Amount));
                return new(Balance = database.Values.Sum());
            }
        }
    }

    /// <summary>The same classes in another build.</summary>
    public static class After
    {
        public sealed class Lister(bool copies) : Before.Lister(copies);

        public sealed class Wallet(Func<double, decimal> convert) : Wallets.Wallet(convert);

        public sealed class Saved(Func<double, decimal> convert) : Wallets.Saved(convert);

        public sealed class Mirror(Dictionary<double, decimal> database) : Before.Mirror(database);
    }

    /// <summary>No schema lists the type of its content.</summary>
    public sealed record Pouch(decimal Balance, object Content);

    public class Pouched(Func<double, decimal> convert) : Wallet(convert), ISnapshotOf<Pouch>
    {
        public virtual Pouch Save() => new(Balance, new Keepsake("coin"));

        public void Load(Pouch state) => Balance = state.Balance;

        private sealed record Keepsake(string Name);
    }

    public sealed class PouchedWider(Func<double, decimal> convert) : Pouched(convert)
    {
        public override Pouch Save() => new(Balance, new Keepsake("coin"));

        private sealed record Keepsake(string Name, [AddedLater] int Year = 0);
    }

    public static class Reduced
    {
        [RemovedMember("Counts")]
        public sealed record Purse(decimal Balance);

        public sealed class Saved(Func<double, decimal> convert) : Wallet(convert), ISnapshotOf<Purse>
        {
            public Purse Save() => new(Balance);

            public void Load(Purse state) => Balance = state.Balance;
        }
    }
}
