using RaftActors.Features;
using RaftActors.Features.Commands;
using RaftActors.Features.Readers;
using RaftActors.Features.Timers;
using RaftActors.Internal.Client.Codecs;
using RaftActors.Internal.Client.Requests;
using RaftActors.Internal.Members.FsmCaller.Deployments;
using RaftActors.Internal.Members.FsmCaller.Stores;

namespace RaftActors.Internal.Members.FsmCaller.Typed;

/// <summary>
/// Applies one command at a time to a typed state machine, and is the <see cref="IApplyContext"/> that its handler gets. It collects the
/// handler's timers and events, which take effect only if the command is accepted.
/// </summary>
internal sealed class ApplyContext(TimerTable timers, MachineCodec codec, bool isTimed, MemberStore? store = null) : IApplyContext
{
    /// <summary>
    /// The largest encoded command that a timer may have. It is a constant, because all members must decide alike. An entry of this size
    /// fits into a message to a peer under any settings.
    /// </summary>
    private const int MaxCommandBytes = 32 * 1024;

    /// <summary>
    /// The timers that the current command has scheduled, with their due times in UTC ticks, or cancelled (no command). They reach the
    /// timer table only if the command is accepted.
    /// </summary>
    private readonly List<(string Key, long Due, byte[]? Command)> _timerChanges = [];

    /// <summary>
    /// The types of the current command's events that were left out, because they require a version that is not effective yet.
    /// </summary>
    private readonly HashSet<Type> _withheldEventTypes = [];

    /// <summary>Collects the encoded events that the current command emits.</summary>
    private readonly FinalizedEvents _events = codec.Finalized.NewEvents();

    /// <summary>
    /// Asks the store whether an exception rejects the command, and returns the reason or null. Null for a state in memory.
    /// </summary>
    private readonly Func<Exception, string?>? _whyRejected = store is null ? null : store.RejectionFor;

    /// <summary>
    /// The event types that <see cref="ReportUnreachable"/> has warned of, so that each is reported once; null while there is none.
    /// </summary>
    private HashSet<Type>? _reportedEventTypes;

    /// <summary>The replicated time of the current command, in UTC ticks; null if its entry has no timestamp.</summary>
    private long? _time;

    /// <summary>
    /// The flags that the leader has put into the log entry of the current command, so that all members decide alike: for example, that the
    /// timer table is full.
    /// </summary>
    private byte _flags;

    /// <summary>True while a handler runs, which is the only time at which it may use this context.</summary>
    private bool _isApplying;

    /// <summary>
    /// True while <see cref="Replay"/> runs a command again to rebuild the state. The timer table is not rebuilt, so the command must not
    /// change it a second time.
    /// </summary>
    private bool _isReplaying;

    /// <summary>
    /// The stage that the latest command has reached. It returns to <see cref="ApplyStage.None"/> unless the command throws, and then tells
    /// where it did.
    /// </summary>
    public ApplyStage Stage { get; private set; }

    /// <summary>
    /// The input of the latest command, if its handler threw and may have half changed the state; otherwise null. It is kept so that the
    /// command can be repeated on a rebuilt state, to compare that with this one.
    /// </summary>
    public FailedCommand? Failed { get => Stage == ApplyStage.Handling ? field : null; private set; }

    /// <summary>
    /// The keys of the timers that the latest command could not schedule because the table was full; nearly always null. A replay of that
    /// command has to refuse the same ones.
    /// </summary>
    public List<string>? RefusedTimers { get; private set; }

    /// <summary>The term and log index of the command that is being applied.</summary>
    public EntryId Id { get; private set; }

    /// <summary>The state machine version that is effective for the command that is being applied.</summary>
    public int Version { get; private set; }

    /// <summary>The events of the latest command; null if it has emitted none or was rejected.</summary>
    public CommandEvents? Events { get; private set; }

    /// <summary>
    /// The latest warning about a type of event that can never be emitted, because it requires a higher version than the state machine
    /// declares; null if there was none.
    /// </summary>
    public string? UnreachableEvent { get; private set; }

    /// <summary>
    /// A summary of the result of the latest command that was not rejected, against which a replay of that command is checked. An
    /// operator's change resets it to the default value.
    /// </summary>
    public Outcome Outcome { get; private set; }

    /// <summary>
    /// True if the summary of a command's result (its <see cref="Outcome"/>) also covers the result's fields. That is for a state that
    /// cannot be hashed, where only the results can show that a replay differs.
    /// </summary>
    public bool CountsFields { get; init; }

    /// <summary>Called after a command's handler has returned. Only the test kit sets it, and throws there to force an undo.</summary>
    public Action<EntryId>? AfterHandler { get; set; }

    /// <summary>
    /// Restores the fields of the application's object if a handler throws. Null unless the state is in memory and immutable.
    /// </summary>
    public FieldUndo? Undo { get; set; }

    /// <summary>The replicated time of the current command, which is the same on every member.</summary>
    public DateTimeOffset Now => new(Ticks, TimeSpan.Zero);

    /// <summary>
    /// The replicated time of the current command, in UTC ticks. It throws outside of a handler, and for an entry without a timestamp.
    /// </summary>
    private long Ticks
    {
        get
        {
            if (!_isApplying)
            {
                throw UsedTooLate();
            }

            return _time ?? throw new InvalidOperationException(
                $"Entry {Id.Index} has no time, because it was written by a version of the application that used none. "
                + "Raise StateMachineVersion, and keep the old logic for entries whose context has a lower Version.");
        }
    }

    /// <summary>
    /// Decodes a command, runs its handler, and returns the encoded result or rejection. Any other exception is rethrown, after the changes
    /// are undone where possible. If <paramref name="isWanted"/> is false, the result may be left empty. The context stays valid while the
    /// result is encoded, because a handler that is an iterator runs only then.
    /// </summary>
    public byte[] Apply<TCommand, TResult>(
        IStateMachine<TCommand, TResult> machine,
        ReadOnlyMemory<byte> encoded,
        EntryId id,
        int version,
        bool isWanted,
        long? time = null,
        byte flags = 0,
        UInt128 seed = default)
        where TCommand : notnull
    {
        Stage = ApplyStage.Decoding;
        if (!_isReplaying)
        {
            RefusedTimers = null;
        }

        TCommand command = (TCommand)codec.DecodeCommand(encoded);
        Begin(id, version, time, flags, seed);
        Undo?.Remember(machine);
        byte[]? reply = null;
        try
        {
            TResult result = CallHandler(machine, command, id, version);
            AfterHandler?.Invoke(id);
            reply = codec.Complete(result, isWanted, _whyRejected);
            Outcome = Outcome.Of(command.GetType(), result, CountsFields);
            if (_withheldEventTypes.Count > 0)
            {
                ReportUnreachable(machine.GetType(), machine.StateMachineVersion);
            }
        }
        catch (Exception e) when (RejectionFor(e) is { } reason)
        {
            reply = ObjectCodec.EncodeRejection(reason);
        }
        finally
        {
            Failed = reply is null ? new(encoded.ToArray(), id, version, time, RefusedTimers) : null;
            if (reply is null && Undo is { } undo)
            {
                undo.Restore(machine);
                Stage = ApplyStage.Undone;
            }

            End(reply);
        }

        return Complete(reply);
    }

    /// <summary>
    /// Has the store apply an <see cref="OperatorChange"/>, such as SQL that an operator has submitted, and returns the encoded result or
    /// rejection. A store that does not support those rejects it. As for a command, a rejection or an exception undoes its changes.
    /// </summary>
    public byte[] Change(in CommandEnvelope envelope, EntryId id, int version, long time)
    {
        (ReadOnlyMemory<byte> change, bool isSql) = OperatorChange.Decode(envelope.Command);
        RefusedTimers = null;
        Outcome = default;
        Begin(id, version, time, envelope.Flags, envelope.Seed);
        byte[]? reply = null;
        try
        {
            IOperatedStore operated = store?.Operated ?? throw new CommandRejectedException(OperatorQuery.NotSupported);
            reply = OperatorChange.EncodeReply(id.Index, operated.Apply(change, isSql, this));
        }
        catch (Exception e) when (RejectionFor(e) is { } reason)
        {
            reply = ObjectCodec.EncodeRejection(reason);
        }
        finally
        {
            End(reply);
        }

        return Complete(reply);
    }

    /// <summary>
    /// Runs a command again to rebuild a state in memory. The timer table is left alone, because it has the command's changes already.
    /// <paramref name="refused"/> names the timers that were refused the first time, and must be again.
    /// </summary>
    public byte[] Replay<TCommand, TResult>(
        IStateMachine<TCommand, TResult> machine, ReadOnlyMemory<byte> encoded, EntryId id, int version, long? time, List<string>? refused)
        where TCommand : notnull
    {
        _isReplaying = true;
        RefusedTimers = refused;
        try
        {
            return Apply(machine, encoded, id, version, isWanted: false, time);
        }
        finally
        {
            _isReplaying = false;
        }
    }

    /// <summary>Clears the <see cref="Stage"/> of a command that threw, once that command has been skipped.</summary>
    public void Reset() => Stage = ApplyStage.None;

    /// <summary>
    /// Adds an event to the current command, for subscribers. An event that requires a version that is not effective yet is left out.
    /// </summary>
    public void Emit(IRaftEvent emitted)
    {
        ArgumentNullException.ThrowIfNull(emitted);
        if (!_isApplying)
        {
            throw UsedTooLate();
        }

        if (RequiredVersions.Of(emitted) <= Version)
        {
            _events.Add(codec.EncodeEvent(emitted), codec.Finalized.Form, isEarly: (_flags & CommandEnvelope.Unfinalized) != 0);
        }
        else
        {
            _withheldEventTypes.Add(emitted.GetType());
        }
    }

    /// <summary>Schedules a timer that proposes the command at this replicated time.</summary>
    public void Schedule(string key, object command, DateTimeOffset due) => Schedule(key, command, due - Now);

    /// <summary>
    /// Schedules a timer that proposes the command after a delay, provided that the current command is accepted. A bad key or command, or a
    /// full table, rejects the current command: those are often made of a client's input, which must not stop the state machine.
    /// </summary>
    public void Schedule(string key, object command, TimeSpan delay)
    {
        long now = Ticks;
        if (CommandEnvelope.WhyInvalid(key) is { } why)
        {
            throw new CommandRejectedException($"A timer's key {why}.");
        }

        if ((_flags & CommandEnvelope.TimersFull) != 0 && !timers.Contains(key))
        {
            RefusedTimers ??= [];
            RefusedTimers.Add(key);
        }

        if (RefusedTimers?.Contains(key) == true)
        {
            throw TimerRejection(
                key, $"the pending timers have reached max-timer-bytes. Wait, or {FeatureOptions.HowToRaiseLimit(timers.IsOnDisk)}.");
        }

        long due = now + Math.Clamp(delay.Ticks, -now, DateTimeOffset.MaxValue.UtcTicks - now);
        _timerChanges.Add((key, due, EncodeTimerCommand(key, command)));
    }

    /// <summary>Cancels the timer with this key, provided that the current command is accepted.</summary>
    public void Cancel(string key)
    {
        // Throws where Schedule would: outside of a handler, or for an entry without a time.
        _ = Ticks;
        if (!string.IsNullOrEmpty(key))
        {
            _timerChanges.Add((key, 0, null));
        }
    }

    /// <summary>Creates the error for a handler that has kept its context, and uses it after it has returned.</summary>
    private static InvalidOperationException UsedTooLate() => new($"An {nameof(IApplyContext)} is valid only during the call of Apply.");

    /// <summary>Creates the exception that rejects the current command because one of its timers cannot be scheduled.</summary>
    private static CommandRejectedException TimerRejection(string key, string why) =>
        new($"The timer '{key}' cannot be scheduled: {why}");

    /// <summary>
    /// Returns the reason if an exception rejects the command, because the handler or the store says so. Null if it is a failure.
    /// </summary>
    private string? RejectionFor(Exception e) => e is CommandRejectedException ? e.Message : store?.RejectionFor(e);

    /// <summary>Calls the command's handler: one that takes this context if there is one, and otherwise the plain <c>Apply</c>.</summary>
    private TResult CallHandler<TCommand, TResult>(IStateMachine<TCommand, TResult> machine, TCommand command, EntryId id, int version)
        where TCommand : notnull
    {
        if (isTimed)
        {
            if (machine is ITimedStateMachine<TCommand, TResult> timed)
            {
                return timed.Apply(command, this);
            }

            if (Handlers.TryApplyTimed(machine, command, this, out object? handled))
            {
                return (TResult)handled!;
            }
        }

        return machine.Apply(command, id, version);
    }

    /// <summary>Resets the context for a new command, and begins that command in the store, so that it can be undone alone.</summary>
    private void Begin(EntryId id, int version, long? time, byte flags, UInt128 seed)
    {
        Id = id;
        Version = version;
        _time = time;
        _flags = flags;
        _timerChanges.Clear();
        _events.Clear();
        _withheldEventTypes.Clear();
        Events = null;
        store?.BeginCommand(id, time ?? 0, seed);
        _isApplying = true;
        Stage = ApplyStage.Handling;
    }

    /// <summary>
    /// Invalidates the context, and has the store keep the command's changes, or undo them if it was rejected or threw (null reply).
    /// </summary>
    private void End(byte[]? reply)
    {
        _isApplying = false;
        store?.EndCommand(keepChanges: reply is not null && !ObjectCodec.IsRejection(reply));
    }

    /// <summary>
    /// Finishes a command that did not throw, and returns its reply. Its timers and events take effect unless it was rejected.
    /// </summary>
    private byte[] Complete(byte[] reply)
    {
        Stage = ApplyStage.None;
        if (_timerChanges.Count > 0 && !_isReplaying && !ObjectCodec.IsRejection(reply))
        {
            ChangeTimers();
        }

        Events = ObjectCodec.IsRejection(reply) ? null : _events.Result;
        return reply;
    }

    /// <summary>
    /// Warns once of each left-out event type that requires a higher version than the state machine declares, so that it can never be
    /// emitted.
    /// </summary>
    private void ReportUnreachable(Type machine, int version)
    {
        foreach (Type type in _withheldEventTypes.Where(type => RequiredVersions.OfType(type) > version))
        {
            _reportedEventTypes ??= [];
            if (_reportedEventTypes.Add(type))
            {
                UnreachableEvent = OmissionWarning.WriteUnreachable(codec.System, machine, version, type);
            }
        }
    }

    /// <summary>
    /// Encodes the command of a timer. It rejects the current command if the timer's could not be stored or applied when it fires.
    /// </summary>
    private byte[] EncodeTimerCommand(string key, object command)
    {
        byte[] bytes;
        try
        {
            bytes = command is IdempotentCommand
                ? throw new ArgumentException("A timer fires once, and takes no idempotency key.", nameof(command))
                : codec.EncodeCommand(command);
        }
        catch (Exception e) when (e is RaftSerializationException or ArgumentException)
        {
            throw TimerRejection(key, e.Message);
        }

        int required = CommandVersion.Of(bytes);
        if (bytes.Length > MaxCommandBytes)
        {
            throw TimerRejection(key, $"its command has {bytes.Length} bytes, and the limit is {MaxCommandBytes}.");
        }

        if (required > Version)
        {
            throw TimerRejection(key, $"its command requires state machine version {required}, but the effective version is {Version}.");
        }

        string? why = codec.WhyUnhandled(bytes);
        return why is null ? bytes : throw TimerRejection(key, why);
    }

    /// <summary>Writes the timers that an accepted command has scheduled or cancelled to the timer table, in order.</summary>
    private void ChangeTimers()
    {
        foreach ((string key, long due, byte[]? command) in _timerChanges)
        {
            if (command is null)
            {
                timers.Cancel(key);
            }
            else
            {
                FinalizedTimers.Schedule(timers, codec.Finalized, key, due, command);
            }
        }
    }
}
