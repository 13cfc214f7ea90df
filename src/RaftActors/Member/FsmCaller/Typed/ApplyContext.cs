using RaftActors.Features;
using RaftActors.Features.Commands;
using RaftActors.Features.Readers;
using RaftActors.Features.Timers;
using RaftActors.Internal.Client.Codecs;
using RaftActors.Internal.Client.Requests;
using RaftActors.Internal.Members.FsmCaller.Deployments;
using RaftActors.Internal.Members.FsmCaller.Stores;

namespace RaftActors.Internal.Members.FsmCaller.Typed;

/// <summary>Applies one command at a time to a typed state machine, and changes the timers if it accepts the command.</summary>
internal sealed class ApplyContext(TimerTable timers, MachineCodec codec, bool isTimed, MemberStore? store = null) : IApplyContext
{
    /// <summary>A constant, because all members must decide alike. The entry fits into a message to a peer under any settings.</summary>
    private const int MaxCommandBytes = 32 * 1024;

    // A change without a command is a cancellation.
    private readonly List<(string Key, long Due, byte[]? Command)> _changes = [];
    private readonly HashSet<Type> _withheld = [];
    private readonly FinalizedEvents _events = codec.Finalized.NewEvents();
    private readonly Func<Exception, string?>? _whyRejected = store is null ? null : store.RejectionFor;
    private HashSet<Type>? _unreachable;
    private long? _time;
    private byte _flags;
    private bool _isApplying;
    private bool _isReplaying;

    /// <summary>Where the latest command has thrown.</summary>
    public ApplyStage Stage { get; private set; }

    /// <inheritdoc cref="IRewindable.Failed"/>
    public FailedCommand? Failed { get => Stage == ApplyStage.Handling ? field : null; private set; }

    /// <summary>The keys of the timers that the latest command could not schedule because the table was full; nearly always null.</summary>
    public List<string>? RefusedTimers { get; private set; }

    public EntryId Id { get; private set; }

    public int Version { get; private set; }

    /// <summary>The events of the latest command; null if it has emitted none or was rejected.</summary>
    public CommandEvents? Events { get; private set; }

    /// <summary>Describes the last type of event that was left out because it requires a version that the state machine lacks.</summary>
    public string? UnreachableEvent { get; private set; }

    /// <summary>Of the latest command that was not rejected.</summary>
    public Outcome Outcome { get; private set; }

    /// <summary>The fields of a result count too, because nothing else shows of the state.</summary>
    public bool CountsFields { get; init; }

    /// <inheritdoc cref="ITypedMachine.AfterHandler"/>
    public Action<EntryId>? AfterHandler { get; set; }

    /// <summary>Null unless the state is in memory and immutable.</summary>
    public FieldUndo? Undo { get; set; }

    public DateTimeOffset Now => new(Ticks, TimeSpan.Zero);

    private long Ticks =>
        !_isApplying ? throw UsedTooLate()
        : _time ?? throw new InvalidOperationException(
            $"Entry {Id.Index} has no time, because it was written by a version of the application that used none. "
            + "Raise StateMachineVersion, and keep the old logic for entries whose context has a lower Version.");

    /// <summary>Returns the reply, as <see cref="MachineCodec.Complete"/> does. An iterator can use the context while it runs.</summary>
    public byte[] Apply<TCommand, TResult>(
        IStateMachine<TCommand, TResult> machine,
        ReadOnlyMemory<byte> encoded,
        EntryId id,
        int version,
        bool isWanted,
        long? time = null,
        byte flags = 0)
        where TCommand : notnull
    {
        (Stage, RefusedTimers) = (ApplyStage.Decoding, _isReplaying ? RefusedTimers : null);
        TCommand command = (TCommand)codec.DecodeCommand(encoded);
        Begin(id, version, time, flags);
        Undo?.Remember(machine);
        byte[]? reply = null;
        try
        {
            TResult result = !isTimed ? machine.Apply(command, id, version)
                : machine is ITimedStateMachine<TCommand, TResult> timed ? timed.Apply(command, this)
                : Handlers.TryApplyTimed(machine, command, this, out object? handled) ? (TResult)handled!
                : machine.Apply(command, id, version);
            AfterHandler?.Invoke(id);
            reply = codec.Complete(result, encoded.Span, isWanted, _whyRejected);
            Outcome = Outcome.Of(command.GetType(), result, CountsFields);
            if (_withheld.Count > 0)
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

    /// <summary>Applies an <see cref="OperatorChange"/> under the same rules.</summary>
    public byte[] Change(in CommandEnvelope envelope, EntryId id, int version, long time)
    {
        (ReadOnlyMemory<byte> change, bool isSql) = OperatorChange.Decode(envelope.Command);
        (RefusedTimers, Outcome) = (null, default);
        Begin(id, version, time, envelope.Flags);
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

    /// <summary>Runs a command again, for the state machine alone: the timers have its changes already.</summary>
    public byte[] Replay<TCommand, TResult>(
        IStateMachine<TCommand, TResult> machine, ReadOnlyMemory<byte> encoded, EntryId id, int version, long? time, List<string>? refused)
        where TCommand : notnull
    {
        (_isReplaying, RefusedTimers) = (true, refused);
        try
        {
            return Apply(machine, encoded, id, version, isWanted: false, time);
        }
        finally
        {
            _isReplaying = false;
        }
    }

    /// <summary>The command that has thrown is dealt with.</summary>
    public void Reset() => Stage = ApplyStage.None;

    public void Emit(IRaftEvent emitted)
    {
        ArgumentNullException.ThrowIfNull(emitted);
        if (RequiredVersions.Of(_isApplying ? emitted : throw UsedTooLate()) <= Version)
        {
            _events.Add(codec.EncodeEvent(emitted), codec.Finalized.Form, isEarly: (_flags & CommandEnvelope.Unfinalized) != 0);
        }
        else
        {
            _withheld.Add(emitted.GetType());
        }
    }

    public void Schedule(string key, object command, DateTimeOffset due) => Schedule(key, command, due - Now);

    // Keys and commands are often made of a client's input, which must not be able to stop the state machine.
    public void Schedule(string key, object command, TimeSpan delay)
    {
        long now = Ticks;
        if (CommandEnvelope.WhyInvalid(key) is { } why)
        {
            throw new CommandRejectedException($"A timer's key {why}.");
        }

        if ((_flags & CommandEnvelope.TimersFull) != 0 && !timers.Contains(key))
        {
            (RefusedTimers ??= []).Add(key);
        }

        if (RefusedTimers?.Contains(key) == true)
        {
            throw Refusal(
                key, $"the pending timers have reached max-timer-bytes. Wait, or {FeatureOptions.HowToRaiseLimit(timers.IsOnDisk)}.");
        }

        _changes.Add((key, now + Math.Clamp(delay.Ticks, -now, DateTimeOffset.MaxValue.UtcTicks - now), Encode(key, command)));
    }

    public void Cancel(string key)
    {
        _ = Ticks;
        if (!string.IsNullOrEmpty(key))
        {
            _changes.Add((key, 0, null));
        }
    }

    private static InvalidOperationException UsedTooLate() => new($"An {nameof(IApplyContext)} is valid only during the call of Apply.");

    private static CommandRejectedException Refusal(string key, string why) => new($"The timer '{key}' cannot be scheduled: {why}");

    private string? RejectionFor(Exception e) => e is CommandRejectedException ? e.Message : store?.RejectionFor(e);

    private void Begin(EntryId id, int version, long? time, byte flags)
    {
        (Id, Version, _time, _flags) = (id, version, time, flags);
        _changes.Clear();
        _events.Clear();
        _withheld.Clear();
        Events = null;
        store?.BeginCommand(id, time ?? 0);
        (_isApplying, Stage) = (true, ApplyStage.Handling);
    }

    private void End(byte[]? reply)
    {
        _isApplying = false;
        store?.EndCommand(keepChanges: reply is not null && !ObjectCodec.IsRejection(reply));
    }

    private byte[] Complete(byte[] reply)
    {
        Stage = ApplyStage.None;
        if (_changes.Count > 0 && !_isReplaying && !ObjectCodec.IsRejection(reply))
        {
            ChangeTimers();
        }

        Events = ObjectCodec.IsRejection(reply) ? null : _events.Result;
        return reply;
    }

    private void ReportUnreachable(Type machine, int version)
    {
        foreach (Type type in _withheld.Where(type => RequiredVersions.OfType(type) > version && (_unreachable ??= []).Add(type)))
        {
            UnreachableEvent = OmissionWarning.WriteUnreachable(codec.System, machine, version, type);
        }
    }

    private byte[] Encode(string key, object command)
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
            throw Refusal(key, e.Message);
        }

        int required = CommandVersion.Of(bytes);
        string? why = bytes.Length > MaxCommandBytes ? $"its command has {bytes.Length} bytes, and the limit is {MaxCommandBytes}."
            : required > Version ? $"its command requires state machine version {required}, but the effective version is {Version}."
            : codec.WhyUnhandled(bytes);
        return why is null ? bytes : throw Refusal(key, why);
    }

    private void ChangeTimers()
    {
        foreach ((string key, long due, byte[]? command) in _changes)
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
