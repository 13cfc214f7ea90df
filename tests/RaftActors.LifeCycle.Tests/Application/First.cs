namespace RaftActors.LifeCycle.Tests.Application;

/// <summary>The types with which the service was founded.</summary>
internal static class First
{
    internal interface ILedgerCommand;

    internal sealed record Append(long Id) : ILedgerCommand, ICommand<int>;

    internal sealed record Remind(long Id) : ILedgerCommand, ICommand<int>;

    internal sealed record PlantBugs(long Id, int Count) : ILedgerCommand, ICommand<int>;

    internal sealed record Explode : ILedgerCommand, ICommand<int>;

    internal sealed record State(List<long> Ids, long Fees);

    internal abstract class Handlers(Build build, MemoryFault fault) : Book(build, fault), IStateMachine<ILedgerCommand>,
        ITimedApply<Append, int>, ITimedApply<Remind, int>, ITimedApply<PlantBugs, int>, ITimedApply<Explode, int>
    {
        public int Apply(Append command, IApplyContext context) => Add(command.Id, context);

        public int Apply(Remind command, IApplyContext context) => SetTimers(command.Id, 1, new Append(-command.Id), context);

        public int Apply(PlantBugs command, IApplyContext context) => SetTimers(command.Id, command.Count, new Explode(), context);

        public int Apply(Explode command, IApplyContext context) => throw new DivideByZeroException();
    }

    internal sealed class Ledger(Build build, MemoryFault fault) : Handlers(build, fault), ISnapshotOf<State>
    {
        public State Save() => new([.. Numbers], Fees);

        public void Load(State state) => (Numbers, Fees) = (state.Ids, state.Fees);
    }

    internal sealed class LedgerOnDisk(Build build, MemoryFault fault) : Handlers(build, fault), IStateOnDisk
    {
        public IStateStore OpenStore(string directory) => OpenDatabase(directory);
    }

    internal sealed class Client(IServiceProvider services) : AppClient<ILedgerCommand>(services)
    {
        protected override ICommand<int> Make(CommandKind kind, long number) => kind switch
        {
            CommandKind.Remind => new Remind(number),
            CommandKind.PlantBugs => new PlantBugs(number, 5),
            _ => new Append(number),
        };

        protected override long NumberOf(ILedgerCommand command) =>
            command switch { Append c => c.Id, Remind c => c.Id, PlantBugs c => c.Id, _ => 0 };
    }
}
