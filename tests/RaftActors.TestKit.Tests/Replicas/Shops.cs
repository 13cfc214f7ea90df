namespace RaftActors.TestKit.Tests.Replicas;

/// <summary>Two builds of one application, with the same state machine version.</summary>
internal static class Shops
{
    public static class Old
    {
        public enum Speed { Slow, Fast }

        public interface IOrder;

        [FormerName("Transfer")]
        public sealed record Pay([FormerName("Sum")] long Amount, Speed Speed = Speed.Slow) : IOrder;

        public sealed record PayLater(string Key, long Amount, int Seconds) : IOrder;

        public sealed record Receipt(long Total);

        public sealed record Till(long Total, List<Pay> History);

        public sealed class Shop : ITimedStateMachine<IOrder, Receipt>, ISnapshotOf<Till>
        {
            private Till _till = new(0, []);

            public Receipt Apply(IOrder command, IApplyContext context)
            {
                if (command is PayLater later)
                {
                    context.Schedule(later.Key, new Pay(later.Amount), TimeSpan.FromSeconds(later.Seconds));
                }
                else if (command is Pay pay)
                {
                    _till = new(_till.Total + pay.Amount, [.. _till.History, pay]);
                }

                return new(_till.Total);
            }

            public Till Save() => _till;

            public void Load(Till state) => _till = state;
        }
    }

    public static class New
    {
        public enum Speed { Slow, [FormerName("Fast")] Express, Overnight }

        public interface IOrder;

        [FormerName("Transfer")]
        [FormerName("Pay")]
        public sealed record Charge([FormerName("Sum")][FormerName("Amount")] long Cents, Speed Speed = Speed.Slow, string Currency = "EUR")
            : IOrder;

        public sealed record PayLater(string Key, long Amount, int Seconds) : IOrder;

        public sealed record Refund(long Cents) : IOrder;

        [FormerName("Receipt")]
        public sealed record Slip([FormerName("Total")] long Balance);

        [FormerName("Till")]
        public sealed record Register([FormerName("Total")] long Balance, List<Charge> History, long Largest = 0);

        /// <summary>Remembers the largest amount above 1,000. A timer with the key "usd" charges dollars, and "refund" refunds.</summary>
        public sealed class Shop : ITimedStateMachine<IOrder, Slip>, ISnapshotOf<Register>
        {
            private Register _register = new(0, []);

            public Slip Apply(IOrder command, IApplyContext context)
            {
                switch (command)
                {
                    case PayLater later:
                        IOrder due = later.Key == "refund"
                            ? new Refund(later.Amount)
                            : new Charge(later.Amount, Currency: later.Key == "usd" ? "USD" : "EUR");
                        context.Schedule(later.Key, due, TimeSpan.FromSeconds(later.Seconds));
                        break;
                    case Charge charge:
                        long largest = Math.Max(_register.Largest, charge.Cents > 1000 ? charge.Cents : 0);
                        _register = new(_register.Balance + charge.Cents, [.. _register.History, charge], largest);
                        break;
                    case Refund refund:
                        _register = _register with { Balance = _register.Balance - refund.Cents };
                        break;
                }

                return new(_register.Balance);
            }

            public Register Save() => _register;

            public void Load(Register state) => _register = state;
        }
    }
}
