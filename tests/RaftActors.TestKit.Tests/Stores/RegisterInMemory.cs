namespace RaftActors.TestKit.Tests.Stores;

/// <summary>The <see cref="Register"/> before it has moved to disk.</summary>
internal sealed class RegisterInMemory : IStateMachine<IRegisterCommand>, ISnapshotOf<List<long>>,
    IApply<Enter, int>, ITimedApply<EnterTwice, int>, IAnswer<Entered, long[]>
{
    private List<long> _numbers = [Register.Schema];

    public int Apply(Enter command)
    {
        _numbers.Add(command.Number != 0 ? command.Number : throw new CommandRejectedException("zero"));
        return _numbers.Count;
    }

    public int Apply(EnterTwice command, IApplyContext context)
    {
        context.Schedule($"{command.Number}", new Enter(-command.Number), TimeSpan.FromMilliseconds(300));
        return Apply(new Enter(command.Number));
    }

    public long[] Answer(Entered query) => [.. _numbers];

    public List<long> Save() => _numbers;

    public void Load(List<long> state) => _numbers = state;
}

internal sealed class MovedRegister(StoreDisk disk) : Register(disk), IMovedFrom<RegisterInMemory>
{
    public void Import(RegisterInMemory machine) => machine.Save()[1..].ForEach(Store.Add);
}
