using RaftActors.Tests.Shared;

namespace RaftActors.Hosting.Tests.Failures;

/// <summary>Returns the new count. Throws if that is negative, after it has changed the state and emitted an event.</summary>
internal sealed record Move(int By) : ICommand<int>;

internal sealed record Moved(int By) : IRaftEvent;

internal class Shelf : IStateMachine<Move>, ITimedApply<Move, int>
{
    public const string Secret = "a secret of the application";

    protected int Count { get; set; }

    public int Apply(Move command, IApplyContext context)
    {
        context.Emit(new Moved(command.By));
        return (Count += command.By) >= 0 ? Count : throw new InvalidOperationException(Secret);
    }

    internal sealed class Saved : Shelf, ISnapshotOf<int>
    {
        public int Save() => Count;

        public void Load(int state) => Count = state;
    }

    /// <summary>Stands for a large, mutable state.</summary>
    internal sealed class SlowToLoad : Shelf, IStreamedSnapshots
    {
        private readonly byte[] _bytes = new byte[sizeof(int)];

        public Task SaveSnapshotAsync(Stream destination, CancellationToken cancellationToken) =>
            destination.WriteAsync(BitConverter.GetBytes(Count), cancellationToken).AsTask();

        public async Task LoadSnapshotAsync(Stream source, CancellationToken cancellationToken)
        {
            await source.ReadExactlyAsync(_bytes, cancellationToken);
            await Task.Delay(TimeSpan.FromMilliseconds(400), cancellationToken);
            Count = BitConverter.ToInt32(_bytes);
        }
    }
}
