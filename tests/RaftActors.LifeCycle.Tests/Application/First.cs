namespace RaftActors.LifeCycle.Tests.Application;

/// <summary>The types with which the service was founded.</summary>
internal static class First
{
    internal interface ILedgerCommand;

    internal sealed record Append(long Id) : ILedgerCommand, ICommand<int>;

    internal sealed record Buy(long Id, int Bytes, byte[] Attachment) : ILedgerCommand, ICommand<Receipt>;

    internal sealed record Remind(long Id) : ILedgerCommand, ICommand<int>;

    internal sealed record PlantBugs(long Id, int Count, bool IsFatal) : ILedgerCommand, ICommand<int>;

    internal sealed record Explode : ILedgerCommand, ICommand<int>;

    internal sealed record Fail(long Id, bool HasEndlessSql = false) : ILedgerCommand, ICommand<int>;

    internal sealed record Hang(bool IsDeadly = false) : ILedgerCommand, ICommand<int>;

    internal sealed record State(List<long> Ids, long Fees, Dictionary<long, int> Users, ICollection<long> Names);

    internal abstract class Handlers(Build build, MemoryFault fault, Stalls stalls) : Book(build, fault, stalls, new()),
        IStateMachine<ILedgerCommand>, ITimedApply<Fail, int>, ITimedApply<Hang, int>, ITimedApply<Buy, Receipt>,
        ITimedApply<Append, int>, ITimedApply<Remind, int>, ITimedApply<PlantBugs, int>, ITimedApply<Explode, int>
    {
        public int Apply(Append command, IApplyContext context) => Add(command.Id, context);

        public Receipt Apply(Buy command, IApplyContext context) =>
            Sell(command.Id, command.Bytes, command.Attachment, new Append(Poison), context);

        public int Apply(Remind command, IApplyContext context) => SetReminder(command.Id, new Append(-command.Id), context);

        public int Apply(PlantBugs command, IApplyContext context) =>
            SetTimers(command.Id, command.Count, command.IsFatal ? new Explode() : new Fail(command.Id), context);

        public int Apply(Explode command, IApplyContext context) => throw Stalls.Fatal("An assembly is missing.");

        public int Apply(Fail command, IApplyContext context) => ChangeAndThrow(command.HasEndlessSql, new Append(Poison), context);

        public int Apply(Hang command, IApplyContext context) => ChangeAndHang(command.IsDeadly, new Append(Poison), context);
    }

    internal abstract class Migrating(Build build, MemoryFault fault, Stalls stalls)
        : Handlers(build, fault, stalls), IStateMachine<ILedgerCommand>
    {
        public void OnVersionRaised(int previous, int current) => Migrate(previous, current);
    }

    internal class Ledger(Build build, MemoryFault fault, Stalls stalls) : Migrating(build, fault, stalls), ISnapshotOf<State>
    {
        public State Save()
        {
            BeforeSave();
            return new([.. Numbers], Fees, Users, Names);
        }

        public void Load(State state) => (Numbers, Fees, Users, Names) = (state.Ids, state.Fees, state.Users, state.Names);
    }

    internal class BareLedger(Build build, MemoryFault fault, Stalls stalls) : Handlers(build, fault, stalls);

    internal class StreamedLedger(Build build, MemoryFault fault, Stalls stalls)
        : Handlers(build, fault, stalls), IStreamedSnapshots, IStateMachine<ILedgerCommand>
    {
        public Task SaveSnapshotAsync(Stream destination, CancellationToken token) => SaveToAsync(destination, token);

        public Task LoadSnapshotAsync(Stream source, CancellationToken token) => LoadFromAsync(source, token);

        public ulong StateHash() => Hash();
    }

    internal class LedgerOnDisk(Build build, MemoryFault fault, Stalls stalls) : Migrating(build, fault, stalls), IStateOnDisk
    {
        public IStateStore OpenStore(string directory) => OpenDatabase(directory);
    }

    internal sealed class Client(IServiceProvider services) : AppClient<ILedgerCommand>(services)
    {
        protected override ICommand<int> Make(CommandKind kind, long number) => kind switch
        {
            CommandKind.Remind => new Remind(number),
            CommandKind.PlantBugs => new PlantBugs(number, 5, IsFatal: true),
            CommandKind.FailingTimers => new PlantBugs(number, 2, IsFatal: false),
            CommandKind.Fail => new Fail(number),
            CommandKind.EndlessSql => new Fail(number, HasEndlessSql: true),
            CommandKind.Hang => new Hang(),
            CommandKind.Crash => new Hang(IsDeadly: true),
            _ => new Append(number),
        };

        protected override ICommand<Receipt> MakeBuy(long number, int bytes, byte[] attachment) => new Buy(number, bytes, attachment);

        protected override long NumberOf(ILedgerCommand command) =>
            command switch { Append c => c.Id, Remind c => c.Id, PlantBugs c => c.Id, Buy c => c.Id, _ => 0 };
    }
}
