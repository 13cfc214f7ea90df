using Dapper;

namespace RaftActors.Sqlite.Tests.Tables;

/// <summary>Two builds of one application on disk, with the same schema version.</summary>
internal static class Shops
{
    public static class Old
    {
        public interface IOrder;

        public sealed record Pay(long Amount) : IOrder, ICommand<Receipt>;

        public sealed record PayLater(string Key, long Amount, int Seconds) : IOrder, ICommand<bool>;

        public sealed record Receipt(long Total);

        public sealed class Shop : Till, IStateMachine<IOrder>, IApply<Pay, Receipt>, ITimedApply<PayLater, bool>, IAnswer<Balance, long>
        {
            public Receipt Apply(Pay command) => new(Add(command.Amount));

            public bool Apply(PayLater command, IApplyContext context)
            {
                context.Schedule(command.Key, new Pay(command.Amount), TimeSpan.FromSeconds(command.Seconds));
                return true;
            }
        }
    }

    public static class New
    {
        public interface IOrder;

        [FormerName("Pay")]
        public sealed record Charge([FormerName("Amount")] long Cents, long Tip = 0) : IOrder, ICommand<Slip>;

        public sealed record Refund(long Cents) : IOrder, ICommand<Slip>;

        public sealed record PayLater(string Key, long Amount, int Seconds) : IOrder, ICommand<bool>;

        [FormerName("Receipt")]
        public sealed record Slip([FormerName("Total")] long Sum);

        /// <summary>A timer whose key starts with "tip" adds a tip of 1, and one with the key "refund" refunds.</summary>
        public sealed class Shop
            : Till, IStateMachine<IOrder>, IApply<Charge, Slip>, IApply<Refund, Slip>, ITimedApply<PayLater, bool>, IAnswer<Balance, long>
        {
            public Slip Apply(Charge command) => new(Add(command.Cents + command.Tip));

            public Slip Apply(Refund command) => new(Add(-command.Cents));

            public bool Apply(PayLater command, IApplyContext context)
            {
                IOrder due = command.Key == "refund"
                    ? new Refund(command.Amount)
                    : new Charge(command.Amount, command.Key.StartsWith("tip", StringComparison.Ordinal) ? 1 : 0);
                context.Schedule(command.Key, due, TimeSpan.FromSeconds(command.Seconds));
                return true;
            }
        }
    }

    public sealed record Balance : IQuery<long>;

    public abstract class Till : SqliteStateMachine
    {
        public override void OnVersionRaised(int previous, int current) =>
            Connection.Execute("CREATE TABLE till (id INTEGER PRIMARY KEY, total INTEGER NOT NULL); INSERT INTO till VALUES (1, 0)");

        public long Answer(Balance query) => Connection.ExecuteScalar<long>("SELECT total FROM till");

        protected long Add(long amount) =>
            Connection.ExecuteScalar<long>("UPDATE till SET total = total + @amount RETURNING total", new { amount });
    }
}
