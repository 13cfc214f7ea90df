using Akka.Actor;
using Akka.Event;
using RaftActors.Internal.Client.Requests;
using RaftActors.Internal.Diagnostics.LogLines;

namespace RaftActors.Internal.Members.FsmCaller;

/// <summary>Calls the stream's observer, if it has one. What that throws is logged and changes nothing.</summary>
/// <remarks>All instances of the state machine share the observer, so one that was abandoned gets no further than this.</remarks>
internal sealed class ObserverCalls(StreamDefinition definition, ILoggingAdapter log, ITimeProvider clock, CallbackWatch calls)
{
    // It is told of every entry, and may throw each time.
    private readonly RateLimitedLog _failures = new(TimeSpan.FromSeconds(10));

    public void Call(Action<IStreamObserver> call)
    {
        calls.ThrowIfAbandoned();
        if (definition.Observer is not { } observer)
        {
            return;
        }

        try
        {
            call(observer);
        }
        catch (Exception e)
        {
            OnFailed(e);
        }

        calls.ThrowIfAbandoned();
    }

    /// <summary>Tells of each entry.</summary>
    /// <param name="entries">What was applied.</param>
    /// <param name="isOwn">This member leads and has proposed them.</param>
    public void OnApplied(CommittedEntries entries, bool isOwn)
    {
        if (definition.Observer is not { } observer)
        {
            return;
        }

        foreach (CommittedEntry entry in entries)
        {
            try
            {
                if (isOwn)
                {
                    observer.OnLeaderWriteCompleted(entry);
                }
                else
                {
                    observer.OnFollowerCommitted(entry);
                }
            }
            catch (Exception e)
            {
                OnFailed(e);
            }

            calls.ThrowIfAbandoned();
        }
    }

    private void OnFailed(Exception e)
    {
        if (_failures.MayWrite(clock.MonotonicClock, out long suppressed))
        {
            LogLines.ObserverFailed(log, e, definition.Id, definition.NodeId, suppressed);
        }
    }
}
