namespace RaftActors.LifeCycle.Tests.Application;

/// <summary>The types of later builds: renames, new properties in a command and the state, new commands and a new event.</summary>
internal static class Second
{
    internal interface ILedgerCommand;

    [FormerName("Append")]
    internal sealed record Post([property: FormerName("Id")] long Number, string? Note = null, [AddedLater] Clerk? By = null)
        : ILedgerCommand, ICommand<int>;

    internal sealed record Clerk(string Name);

    internal sealed record Buy(long Id, int Bytes, byte[] Attachment) : ILedgerCommand, ICommand<Receipt>;

    internal sealed record Remind(long Id) : ILedgerCommand, ICommand<int>;

    internal sealed record PlantBugs(long Id, int Count, bool IsFatal) : ILedgerCommand, ICommand<int>;

    internal sealed record Explode : ILedgerCommand, ICommand<int>;

    internal sealed record Fail(long Id, bool HasEndlessSql = false) : ILedgerCommand, ICommand<int>;

    internal sealed record Hang(bool IsDeadly = false) : ILedgerCommand, ICommand<int>;

    [RequiresVersion(1)]
    internal sealed record Bonus(long Number) : ILedgerCommand, ICommand<int>;

    internal sealed record State(
        [property: FormerName("Ids")] List<long> Numbers, long Fees, Dictionary<long, int> Users, ICollection<long> Names, int Bonuses);

    internal abstract class Handlers(Build build, MemoryFault fault, Stalls stalls) : Book(build, fault, stalls, new()),
        IStateMachine<ILedgerCommand>, ITimedApply<Fail, int>, ITimedApply<Hang, int>, ITimedApply<Buy, Receipt>,
        ITimedApply<Post, int>, ITimedApply<Remind, int>, ITimedApply<PlantBugs, int>, ITimedApply<Explode, int>, ITimedApply<Bonus, int>
    {
        protected int Bonuses { get; set; }

        public int Apply(Post command, IApplyContext context)
        {
            int place = Add(command.Number, context);
            Fees += command.By is null ? 0 : 7;
            context.Emit(new Signed<Clerk>(command.By));
            return place;
        }

        public Receipt Apply(Buy command, IApplyContext context) =>
            Sell(command.Id, command.Bytes, command.Attachment, new Post(Poison), context);

        // The previous build cannot read the note.
        public int Apply(Remind command, IApplyContext context) =>
            SetReminder(command.Id, new Post(-command.Id, HasLongTimer(command.Id) ? "noted" : null), context);

        public int Apply(PlantBugs command, IApplyContext context) =>
            SetTimers(command.Id, command.Count, command.IsFatal ? new Explode() : new Fail(command.Id), context);

        public int Apply(Explode command, IApplyContext context) => throw Stalls.Fatal("An assembly is missing.");

        public int Apply(Fail command, IApplyContext context) => ChangeAndThrow(command.HasEndlessSql, new Post(Poison), context);

        public int Apply(Hang command, IApplyContext context) => ChangeAndHang(command.IsDeadly, new Post(Poison), context);

        public int Apply(Bonus command, IApplyContext context)
        {
            Bonuses++;
            return Add(command.Number, context);
        }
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
            return new([.. Numbers], Fees, Users, Names, Bonuses);
        }

        public void Load(State state) =>
            (Numbers, Fees, Users, Names, Bonuses) = (state.Numbers, state.Fees, state.Users, state.Names, state.Bonuses);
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

    internal class MovedLedger(Build build, MemoryFault fault, Stalls stalls) : Migrating(build, fault, stalls), IMovedFrom<Ledger>
    {
        private readonly (Build Build, MemoryFault Fault, Stalls Stalls) _old =
            (build with { Version = build.MovesAfter!.Value }, fault, stalls);

        public IStateStore OpenStore(string directory) => OpenDatabase(directory);

        public Ledger CreateInMemory() => new(_old.Build, _old.Fault, _old.Stalls);

        public void Import(Ledger machine) =>
            Array.ForEach(machine.Answer(new Entries()), number => Database!.Import(number, _old.Build.Version + 1));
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
            CommandKind.NewType => new Bonus(number),
            CommandKind.NewProperty => new Post(number, "noted"),
            _ => new Post(number, By: new("ann")),
        };

        protected override ICommand<Receipt> MakeBuy(long number, int bytes, byte[] attachment) => new Buy(number, bytes, attachment);

        protected override long NumberOf(ILedgerCommand command) =>
            command switch { Post c => c.Number, Remind c => c.Id, PlantBugs c => c.Id, Bonus c => c.Number, Buy c => c.Id, _ => 0 };
    }
}
