using RaftActors.Internal.Members.FsmCaller;
using RaftActors.Protocol;

namespace RaftActors.Dcf;

/// <summary>Passes a stream's events to the callbacks registered for it. Of entries, those that the application does not have.</summary>
internal sealed class DcfStreamObserver(StreamId stream, DcfCallbackTable callbacks, DcfPosition position) : IEntryReceiver
{
    private volatile bool _awaitsCheck;

    /// <summary>
    /// True while the start has yet to compare the application's applied index with the snapshot of a custom state machine. Entries are
    /// already applied then, and none may reach the application if the start is going to be refused.
    /// </summary>
    public bool AwaitsCheck { get => _awaitsCheck; set => _awaitsCheck = value; }

    public void OnBeginBehind(LogIndex index)
    {
        if (AwaitsCheck && position.Given is { } given && given < index)
        {
            throw new DcfMissingLogException(stream, given.Next, index);
        }
    }

    public void OnLeaderWriteCompleted(CommittedEntry entry) =>
        Give(entry.Index, callbacks.AfterWriter, written => written(stream, entry.Index, entry.Data, entry.Key, 0));

    public void OnFollowerCommitted(CommittedEntry entry) =>
        Give(entry.Index, callbacks.ConsensusNotify, notify => notify(stream, entry.Index, entry.Data, entry.Key));

    public void OnLeaderStart(Term term) => Call(callbacks.StatusNotify, notify => notify(stream, Role.Leader));

    public void OnLeaderStop(Term term) => Call(callbacks.StatusNotify, notify => notify(stream, Role.Follower));

    public void OnLeaderChanged(NodeId leader, Term term) => Call(callbacks.ElectionNotify, notify => notify(stream, leader));

    public void OnMessage(NodeId from, ReadOnlyMemory<byte> data) => Call(callbacks.MsgProc, process => process(stream, from, data));

    public void OnException(Exception e) => Call(callbacks.ExceptionReport, report => report(stream, e));

    private void Give<T>(LogIndex index, T? callback, Action<T> call)
        where T : Delegate
    {
        // The entry counts as given during the callback, which may release it.
        if (!position.TryGive(index))
        {
            return;
        }

        try
        {
            Call(callback, call);
        }
        catch
        {
            position.TakeBack(index);
            throw;
        }
    }

    private void Call<T>(T? callback, Action<T> call)
        where T : Delegate
    {
        if (callback is not null)
        {
            callbacks.PrepareThread();
            call(callback);
        }
    }
}
