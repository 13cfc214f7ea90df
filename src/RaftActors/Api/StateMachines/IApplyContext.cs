namespace RaftActors;

/// <summary>The replicated time, timers and events of a stream, for one call of <c>Apply</c>. The same on every member.</summary>
/// <remarks>Timers and events take effect when <c>Apply</c> returns, and not at all if it rejects the command.</remarks>
public interface IApplyContext
{
    /// <summary>The command's term and log index.</summary>
    EntryId Id { get; }

    /// <summary>The state machine version that was effective when the command was written.</summary>
    int Version { get; }

    /// <summary>When the leader wrote the command, in UTC. It never decreases.</summary>
    /// <exception cref="InvalidOperationException">The command was written before the state machine used time.</exception>
    DateTimeOffset Now { get; }

    /// <summary>
    /// Schedules a command to be applied once, when <see cref="Now"/> has reached <paramref name="due"/>. Replaces a pending timer with the
    /// same key. Call it before you change the state, because it may reject the current command.
    /// </summary>
    /// <param name="key">Names the timer: 1 to 256 bytes in UTF-8.</param>
    /// <param name="command">One of the stream's commands, of at most 32 KiB. It is serialized at once.</param>
    /// <param name="due">The earliest time. If that has passed, the timer fires as soon as possible.</param>
    /// <exception cref="CommandRejectedException">The key or command is not allowed, or <c>max-timer-bytes</c> is reached.</exception>
    void Schedule(string key, object command, DateTimeOffset due);

    /// <inheritdoc cref="Schedule(string, object, DateTimeOffset)"/>
    /// <param name="key">Names the timer: 1 to 256 bytes in UTF-8.</param>
    /// <param name="command">One of the stream's commands, of at most 32 KiB. It is serialized at once.</param>
    /// <param name="delay">How long after <see cref="Now"/> it is due.</param>
    void Schedule(string key, object command, TimeSpan delay);

    /// <summary>Cancels a timer, if it is pending. Its command is then never applied, even if it is already due.</summary>
    /// <param name="key">The timer's key.</param>
    void Cancel(string key);

    /// <summary>
    /// Tells readers what the command did. They get it in <see cref="AppliedCommand{TCommand}.Events"/>. During a deployment, new types
    /// and members of events reach the readers on the new build's nodes, for the commands that were written while one of those led.
    /// </summary>
    /// <param name="emitted">The event. It is serialized at once.</param>
    /// <exception cref="RaftSerializationException">It cannot be stored. Like any other bug, that fails the command.</exception>
    void Emit(IRaftEvent emitted) => throw new NotSupportedException($"{GetType().Name} does not take events.");
}
