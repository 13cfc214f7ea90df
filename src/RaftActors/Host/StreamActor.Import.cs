using Akka.Actor;
using RaftActors.Internal.Diagnostics;

namespace RaftActors.Internal.Host;

// A node that would found its stream ends instead if that has a file to import, and runs again on the result.
internal sealed partial class StreamActor
{
    private bool _isImporting;

    private void BeginImport()
    {
        _isImporting = _isNodeStarting = true;
        _ = Task.Run(() => _operations.ImportAsync(_link, _log), CancellationToken.None)
            .PipeTo(Self, Self, static () => new ImportEnded(null), static failure => new ImportEnded(failure));
    }

    private void EndImport(Exception? failure)
    {
        (_isImporting, _link.Status.ImportProgress) = (false, null);
        if (_link.Gate.IsStopping)
        {
            End();
        }
        else if (failure is null)
        {
            MakeNode();
        }
        else
        {
            // Others may have founded the stream before a retry, so that asks them again.
            _link.Status.IsImportDue = false;
            Exception cause = (failure as AggregateException)?.InnerException ?? failure;
            OnNodeFailed(StorageTrouble.Say(cause).TrimEnd('.'), cause, isOfState: true);
            EndOrRestart();
        }
    }
}
