using System.Reflection;
using RaftActors.Internal.Client.Codecs;
using RaftActors.Internal.Members.FsmCaller.Stores;
using RaftActors.Internal.Values;

namespace RaftActors.Internal.Members.FsmCaller.Typed;

/// <inheritdoc cref="IMovable"/>
internal sealed class MovableMachine<TCommand, TResult> : IMovable
    where TCommand : notnull
{
    private readonly TypedStateMachine<TCommand, TResult> _adapter;
    private readonly IStateMachine<TCommand, TResult> _onDisk;
    private readonly MachineCodec _diskCodec;
    private readonly MachineCodec _memoryCodec;
    private readonly Func<object> _create;
    private readonly Action<object> _import;

    /// <exception cref="InvalidOperationException">The two classes do not fit together.</exception>
    public MovableMachine(TypedStateMachine<TCommand, TResult> adapter, Type inMemory, MachineCodec diskCodec, ObjectCodec codec)
    {
        (_adapter, _onDisk, _diskCodec, Store) = (adapter, adapter.Machine, diskCodec, adapter.Store!);
        (_create, _import) = typeof(MovableMachine<TCommand, TResult>)
            .GetMethod(nameof(Bind), BindingFlags.NonPublic | BindingFlags.Static)!.MakeGenericMethod(inMemory)
            .CreateDelegate<Func<object, (Func<object>, Action<object>)>>()(_onDisk);

        // Mistakes have to show at the start, while the previous build can still take over.
        IStateMachine<TCommand, TResult> sample = CreateInMemory();
        (LastVersionInMemory, HasSnapshotsInMemory) = (sample.StateMachineVersion, sample is IObjectSnapshots or IStreamedSnapshots);
        sample.OnShutdown();
        if (_onDisk.StateMachineVersion <= LastVersionInMemory)
        {
            throw new InvalidOperationException(
                $"{Name} has StateMachineVersion {_onDisk.StateMachineVersion}, and {TypeNames.Display(inMemory)} has "
                + $"{LastVersionInMemory}. The state moves when the version rises, so give {Name} version {LastVersionInMemory + 1}.");
        }

        _memoryCodec = new MachineCodec(codec, sample.GetType(), typeof(TCommand), typeof(TResult), LastVersionInMemory);
    }

    public int LastVersionInMemory { get; }

    public bool HasSnapshotsInMemory { get; }

    public MemberStore Store { get; }

    private string Name => TypeNames.Display(_onDisk.GetType());

    public IStateMachine<TCommand, TResult> CreateInMemory() => _create() is IStateMachine<TCommand, TResult> machine and not IStateOnDisk
        ? machine
        : throw new InvalidOperationException(
            $"{Name} must move from a state machine that keeps its state in memory, and has the same command and result types.");

    public void UseMemory() => _adapter.Use(CreateInMemory(), _memoryCodec, null);

    public void Import(int previous, int current)
    {
        if (previous < LastVersionInMemory)
        {
            _adapter.Machine.OnVersionRaised(previous, LastVersionInMemory);
        }

        // The import is written for the first schema. A stream may move much later, for example after a restore.
        int first = LastVersionInMemory + 1;
        _onDisk.OnVersionRaised(0, first);
        _import(_adapter.Machine);
        if (current > first)
        {
            _onDisk.OnVersionRaised(first, current);
        }
    }

    public void UseDisk() => _adapter.Use(_onDisk, _diskCodec, Store);

    public void ShutDownUnused() => (_adapter.Store is null ? _onDisk : null)?.OnShutdown();

    private static (Func<object>, Action<object>) Bind<TInMemory>(object onDisk)
        where TInMemory : class
    {
        IMovedFrom<TInMemory> moved = (IMovedFrom<TInMemory>)onDisk;
        return (Create, machine => moved.Import((TInMemory)machine));

        object Create()
        {
            try
            {
                return moved.CreateInMemory();
            }
            catch (MissingMethodException e)
            {
                throw new InvalidOperationException(
                    $"{TypeNames.Display(typeof(TInMemory))} cannot be created. Implement {nameof(moved.CreateInMemory)} in "
                    + $"{TypeNames.Display(onDisk.GetType())}. {e.Message}",
                    e);
            }
        }
    }
}
