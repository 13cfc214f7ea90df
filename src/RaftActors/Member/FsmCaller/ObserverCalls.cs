using Akka.Actor;
using Akka.Event;
using RaftActors.Internal.Client.Requests;
using RaftActors.Internal.Diagnostics.LogLines;

namespace RaftActors.Internal.Members.FsmCaller;

/// <summary>
/// Calls the stream's observer, if it has one. What that throws is logged and changes nothing, except where an
/// <see cref="IEntryReceiver"/> would miss an entry.
/// </summary>
/// <remarks>All instances of the state machine share the observer, so an abandoned instance must not call it.</remarks>
internal sealed class ObserverCalls(StreamDefinition definition, ILoggingAdapter log, ITimeProvider clock, CallbackWatch calls)
{
    /// <summary>Limits the log lines about the observer's exceptions, because it is told of every entry, and may throw each time.</summary>
    private readonly RateLimitedLog _failures = new(TimeSpan.FromSeconds(10));

    /// <summary>Makes a callback to the observer, if the stream has one. An exception is only logged.</summary>
    public void Call(Action<IStreamObserver> call) => Log(Call(call, static (observer, action) => action(observer)));

    /// <summary>Tells an <see cref="IEntryReceiver"/> that a snapshot has been loaded. Its exception is left to the caller.</summary>
    public void OnBeginBehind(LogIndex index) => (definition.Observer as IEntryReceiver)?.OnBeginBehind(index);

    /// <summary>Tells the observer of each applied command, as the leader's own write or as a follower's commit.</summary>
    /// <param name="entries">What was applied.</param>
    /// <param name="isOwn">This member leads and has proposed them.</param>
    /// <returns>The entry for which an <see cref="IEntryReceiver"/> threw, which gets no later one; otherwise null.</returns>
    public (LogIndex Entry, Exception Cause)? OnApplied(CommittedEntries entries, bool isOwn)
    {
        if (definition.Observer is null)
        {
            return null;
        }

        Action<IStreamObserver, CommittedEntry> tell =
            isOwn ? static (o, own) => o.OnLeaderWriteCompleted(own) : static (o, other) => o.OnFollowerCommitted(other);
        foreach (CommittedEntry entry in entries)
        {
            Exception? failure = Call(entry, tell);
            if (failure is not null && definition.Observer is IEntryReceiver)
            {
                return (entry.Index, failure);
            }

            Log(failure);
        }

        return null;
    }

    /// <summary>
    /// Makes a callback with an argument, which needs no closure, and returns its exception. It throws only if the state machine was
    /// abandoned before or during the callback.
    /// </summary>
    private Exception? Call<T>(T argument, Action<IStreamObserver, T> call)
    {
        calls.ThrowIfAbandoned();
        if (definition.Observer is not { } observer)
        {
            return null;
        }

        Exception? failure = null;
        try
        {
            call(observer, argument);
        }
        catch (Exception e)
        {
            failure = e;
        }

        calls.ThrowIfAbandoned();
        return failure;
    }

    private void Log(Exception? failure)
    {
        if (failure is not null && _failures.MayWrite(clock.MonotonicClock, out long suppressed))
        {
            LogLines.ObserverFailed(log, failure, definition.Id, definition.NodeId, suppressed);
        }
    }
}
