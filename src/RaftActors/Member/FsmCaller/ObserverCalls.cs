using Akka.Actor;
using Akka.Event;
using RaftActors.Internal.Client.Requests;
using RaftActors.Internal.Diagnostics.LogLines;

namespace RaftActors.Internal.Members.FsmCaller;

/// <summary>Calls the stream's observer, if it has one. What that throws is logged and changes nothing.</summary>
/// <remarks>All instances of the state machine share the observer, so an abandoned instance must not call it.</remarks>
internal sealed class ObserverCalls(StreamDefinition definition, ILoggingAdapter log, ITimeProvider clock, CallbackWatch calls)
{
    /// <summary>Limits the log lines about the observer's exceptions, because it is told of every entry, and may throw each time.</summary>
    private readonly RateLimitedLog _failures = new(TimeSpan.FromSeconds(10));

    /// <summary>Makes a callback to the observer, if the stream has one. An exception is only logged.</summary>
    public void Call(Action<IStreamObserver> call) => Call(call, static (observer, action) => action(observer));

    /// <summary>Tells the observer of each applied command, as the leader's own write or as a follower's commit.</summary>
    /// <param name="entries">What was applied.</param>
    /// <param name="isOwn">This member leads and has proposed them.</param>
    public void OnApplied(CommittedEntries entries, bool isOwn)
    {
        if (definition.Observer is null)
        {
            return;
        }

        foreach (CommittedEntry entry in entries)
        {
            Call(entry, isOwn ? static (o, own) => o.OnLeaderWriteCompleted(own) : static (o, other) => o.OnFollowerCommitted(other));
        }
    }

    /// <summary>
    /// Makes a callback with an argument, which needs no closure, and logs an exception. It throws only if the state machine was abandoned
    /// before or during the callback.
    /// </summary>
    private void Call<T>(T argument, Action<IStreamObserver, T> call)
    {
        calls.ThrowIfAbandoned();
        if (definition.Observer is not { } observer)
        {
            return;
        }

        try
        {
            call(observer, argument);
        }
        catch (Exception e)
        {
            if (_failures.MayWrite(clock.MonotonicClock, out long suppressed))
            {
                LogLines.ObserverFailed(log, e, definition.Id, definition.NodeId, suppressed);
            }
        }

        calls.ThrowIfAbandoned();
    }
}
