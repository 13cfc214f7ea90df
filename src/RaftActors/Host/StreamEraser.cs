using Akka.Persistence;

namespace RaftActors.Internal.Host;

/// <summary>Deletes the journal of a member that does not run here any more, and ends.</summary>
internal sealed class StreamEraser : UntypedPersistentActor
{
    private readonly TaskCompletionSource _done;

    public StreamEraser(string persistenceId, string journalPlugin, TaskCompletionSource done)
    {
        PersistenceId = persistenceId;
        JournalPluginId = journalPlugin;
        SnapshotPluginId = "akka.persistence.no-snapshot-store";
        _done = done;
    }

    public override string PersistenceId { get; }

    // Only the last number is needed, not what was written.
    public override Recovery Recovery => Recovery.None;

    protected override void PostStop() =>
        _done.TrySetException(new RaftActorsException($"The journal of '{PersistenceId}' was not deleted: its actor ended."));

    protected override void OnRecover(object message)
    {
        if (message is not RecoveryCompleted)
        {
            return;
        }

        if (LastSequenceNr == 0)
        {
            End();
        }
        else
        {
            DeleteMessages(LastSequenceNr);
        }
    }

    protected override void OnRecoveryFailure(Exception reason, object? message = null) =>
        _done.TrySetException(
            new RaftActorsException($"The journal of '{PersistenceId}' could not be read: {reason.FullMessage()}", reason));

    protected override void OnCommand(object message)
    {
        switch (message)
        {
            case DeleteMessagesSuccess:
                End();
                break;
            case DeleteMessagesFailure failure:
                _done.TrySetException(
                    new RaftActorsException(
                        $"The journal of '{PersistenceId}' could not be deleted: {failure.Cause.FullMessage()}", failure.Cause));
                Context.Stop(Self);
                break;
            default:
                Unhandled(message);
                break;
        }
    }

    private void End()
    {
        _done.TrySetResult();
        Context.Stop(Self);
    }
}
