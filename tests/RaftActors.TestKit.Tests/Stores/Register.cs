using RaftActors.Protocol;

namespace RaftActors.TestKit.Tests.Stores;

internal interface IRegisterCommand;

/// <summary>Is answered with its place in the list. Zero is rejected, after it was written.</summary>
internal sealed record Enter(long Number) : IRegisterCommand, ICommand<int>;

/// <summary>Enters its number, and sets a timer that enters the negative one.</summary>
internal sealed record EnterTwice(long Number) : IRegisterCommand, ICommand<int>;

internal sealed record Entered : IQuery<long[]>;

internal enum RegisterFlaw
{
    None,
    Random,
    CountsInField,
    CachesAnswer,
    OtherSchema,
}

/// <summary>A list on disk, which shows every command that is lost, repeated or reordered.</summary>
internal class Register(StoreDisk disk, RegisterFlaw flaw = RegisterFlaw.None)
    : IStateOnDisk, IStateMachine<IRegisterCommand>, IApply<Enter, int>, ITimedApply<EnterTwice, int>, IAnswer<Entered, long[]>
{
    /// <summary>The first entry, which the raise to version 1 writes.</summary>
    public const long Schema = 1_000_000;

    private int _count;
    private long[]? _cached;

    public ListStore Store { get; private set; } = null!;

    public int StateMachineVersion => 1;

    public IStateStore OpenStore(string directory) => Store = new ListStore(directory, disk);

    public void OnVersionRaised(int previous, int current) => Store.Add(flaw == RegisterFlaw.OtherSchema ? Schema + 1 : Schema);

    public int Apply(Enter command)
    {
        _cached = null;
        try
        {
            Store.Add(flaw == RegisterFlaw.Random ? Random.Shared.NextInt64() : command.Number);
        }
        catch (IOException e)
        {
            // A careless application. The runtime must not take this for a rejection.
            throw new CommandRejectedException(e.Message);
        }

        return command.Number == 0 ? throw new CommandRejectedException("zero")
            : flaw == RegisterFlaw.CountsInField ? ++_count
            : Store.Numbers.Count;
    }

    public int Apply(EnterTwice command, IApplyContext context)
    {
        context.Schedule($"{command.Number}", new Enter(-command.Number), TimeSpan.FromMilliseconds(300));
        return Apply(new Enter(command.Number));
    }

    public long[] Answer(Entered query) => flaw == RegisterFlaw.CachesAnswer ? _cached ??= [.. Store.Numbers] : [.. Store.Numbers];
}
