using Akka.Streams;
using Akka.Streams.Stage;

namespace RaftActors.Persistence.Plugins;

/// <summary>
/// Emits groups of elements, and reads the next group when the previous one is emitted. Unlike Akka's own operators, it completes without
/// further demand, and never lets a failure overtake elements.
/// </summary>
internal sealed class GroupSource<T>(Func<CancellationToken, IAsyncEnumerable<IEnumerable<T>>> read) : GraphStage<SourceShape<T>>
{
    public override SourceShape<T> Shape { get; } = new(new Outlet<T>("RaftReadJournal.out"));

    protected override GraphStageLogic CreateLogic(Attributes inheritedAttributes) => new Logic(Shape, read);

    private sealed class Logic : GraphStageLogic, IDisposable
    {
        private readonly CancellationTokenSource _stopped = new();
        private readonly SourceShape<T> _shape;
        private readonly Func<CancellationToken, IAsyncEnumerable<IEnumerable<T>>> _read;

        public Logic(SourceShape<T> shape, Func<CancellationToken, IAsyncEnumerable<IEnumerable<T>>> read)
            : base(shape)
        {
            (_shape, _read) = (shape, read);
            SetHandler(shape.Outlet, EagerTerminateOutput);
        }

        public override void PreStart() => _ = RunAsync(GetAsyncCallback<Action>(static action => action()), _stopped.Token);

        public override void PostStop()
        {
            _stopped.Cancel();
            Dispose();
        }

        public void Dispose() => _stopped.Dispose();

        private async Task RunAsync(Action<Action> inStage, CancellationToken stopped)
        {
            try
            {
                await foreach (IEnumerable<T> group in _read(stopped).ConfigureAwait(false))
                {
                    TaskCompletionSource emitted = new(TaskCreationOptions.RunContinuationsAsynchronously);
                    inStage(() => EmitMultiple(_shape.Outlet, group, () => emitted.TrySetResult()));
                    await emitted.Task.WaitAsync(stopped).ConfigureAwait(false);
                }

                inStage(CompleteStage);
            }
            catch (Exception e)
            {
                if (!stopped.IsCancellationRequested)
                {
                    inStage(() => FailStage(e));
                }
            }
        }
    }
}
