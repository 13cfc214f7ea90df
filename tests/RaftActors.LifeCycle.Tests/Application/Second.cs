namespace RaftActors.LifeCycle.Tests.Application;

/// <summary>The types of later builds: renamed classes and properties, new properties in a command and the state, new commands.</summary>
internal static class Second
{
    internal interface ILedgerCommand;

    [FormerName("Append")]
    internal sealed record Post([property: FormerName("Id")] long Number, string? Note = null) : ILedgerCommand, ICommand<int>;

    internal sealed record Remind(long Id) : ILedgerCommand, ICommand<int>;

    internal sealed record PlantBugs(long Id, int Count) : ILedgerCommand, ICommand<int>;

    internal sealed record Explode : ILedgerCommand, ICommand<int>;

    [RequiresVersion(1)]
    internal sealed record Bonus(long Number) : ILedgerCommand, ICommand<int>;

    internal sealed record State([property: FormerName("Ids")] List<long> Numbers, long Fees, int Bonuses);

    internal abstract class Handlers(Build build, MemoryFault fault) : Book(build, fault), IStateMachine<ILedgerCommand>,
        ITimedApply<Post, int>, ITimedApply<Remind, int>, ITimedApply<PlantBugs, int>, ITimedApply<Explode, int>, ITimedApply<Bonus, int>
    {
        protected int Bonuses { get; set; }

        public int Apply(Post command, IApplyContext context) => Add(command.Number, context);

        public int Apply(Remind command, IApplyContext context) => SetTimers(command.Id, 1, new Post(-command.Id), context);

        public int Apply(PlantBugs command, IApplyContext context) => SetTimers(command.Id, command.Count, new Explode(), context);

        public int Apply(Explode command, IApplyContext context) => throw new DivideByZeroException();

        public int Apply(Bonus command, IApplyContext context)
        {
            Bonuses++;
            return Add(command.Number, context);
        }
    }

    internal sealed class Ledger(Build build, MemoryFault fault) : Handlers(build, fault), ISnapshotOf<State>
    {
        public State Save() => new([.. Numbers], Fees, Bonuses);

        public void Load(State state) => (Numbers, Fees, Bonuses) = (state.Numbers, state.Fees, state.Bonuses);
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
            CommandKind.NewType => new Bonus(number),
            CommandKind.NewProperty => new Post(number, "noted"),
            _ => new Post(number),
        };

        protected override long NumberOf(ILedgerCommand command) =>
            command switch { Post c => c.Number, Remind c => c.Id, PlantBugs c => c.Id, Bonus c => c.Number, _ => 0 };
    }
}
