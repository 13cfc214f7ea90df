using System.Collections.Concurrent;
using Akka.Actor;
using RaftActors.Features.Commands;
using RaftActors.Internal.Client.Codecs;
using RaftActors.Internal.Client.Requests;
using RaftActors.Internal.Members.FsmCaller.Deployments;
using RaftActors.Internal.Values;

namespace RaftActors.Internal.Members.FsmCaller.Typed;

/// <summary>The commands, replies and snapshots of one state machine. Thread-safe, except for <see cref="Finalized"/>.</summary>
internal sealed class MachineCodec
{
    // A catalog starts many streams of one type.
    private static readonly ConcurrentDictionary<(Type Machine, Type Command, Type Result), Lazy<BuildSchema>> Schemas = new();
    private static readonly ConcurrentDictionary<(Type Machine, Type Command), Type[]> Declarations = new();

    private readonly ObjectCodec _codec;
    private readonly Shape _result;
    private readonly Shape _state;
    private readonly Type? _withUnlistedCommands;
    private readonly bool _areResultsPlain;

    /// <exception cref="RaftSerializationException">One of the state machine's types cannot be stored.</exception>
    public MachineCodec(ObjectCodec codec, Type machine, Type command, Type result, int lastVersion = int.MaxValue)
    {
        bool isStreamed = machine.IsAssignableTo(typeof(IStreamedSnapshots));
        Type? saved = isStreamed ? typeof(Stream) : ShapeAnalysis.ArgumentOf(machine, typeof(ISnapshotOf<>));
        Type state = (isStreamed ? null : saved) ?? typeof(object);
        ApplicationTypes.AddRoot(machine);
        bool mayBeOld = ShapeAnalysis.ArgumentOf(machine, typeof(IStateMachine<>)) is null && !Handlers.IsTimed(machine);
        Type[] declared = Declarations.GetOrAdd(
            (machine, command), static key => [.. Handlers.ContractsOf(key.Machine), .. Handlers.EventsOf(key.Machine, key.Command)]);
        codec.Values.Check([command, result, state, .. declared], mayBeOld);
        Handlers.CheckComplete(machine, lastVersion);
        _withUnlistedCommands = Handlers.HasUnlistedCommands(machine) ? machine : null;
        _codec = codec;
        Command = Shape.Of(command);
        _result = Shape.Of(result);
        _state = Shape.Of(state);
        _areResultsPlain = ValueCodec.IsAlwaysPlain(result);
        Lazy<BuildSchema> schema =
            Schemas.GetOrAdd((machine, command, result), new Lazy<BuildSchema>(() => new(machine, [command, result, .. declared], saved)));
        Finalized = new FinalizedCodec(codec, machine, Command, _state, schema);
    }

    public Shape Command { get; }

    public ExtendedActorSystem System => _codec.System;

    public FinalizedCodec Finalized { get; }

    /// <summary>Changes when a type or member of the commands or the state is added, removed or renamed, but not when it moves.</summary>
    public ulong Contracts => ValueCodec.Fingerprint(Command.Type) + ValueCodec.Fingerprint(_state.Type);

    /// <summary>False if one of Akka's serializers decides what belongs to the state.</summary>
    public bool CanDigest => _codec.Values.CanDigest(_state.Type);

    /// <summary>Null unless it is certain that the command has no handler, and would stop every member.</summary>
    public string? WhyUnhandled(ReadOnlyMemory<byte> command)
    {
        if (_withUnlistedCommands is null || CommandVersion.Unwrap(command).Span is not ([ValueFormat.Kind, ..] and var value))
        {
            return null;
        }

        try
        {
            return Handlers.WhyUnhandled(_withUnlistedCommands, ValueFormat.ShapeOf(value, Command, out _).Type);
        }
        catch (Exception e) when (e is NewerVersionNeededException or InvalidDataException)
        {
            // A newer version may know the type. Members that do not will pause at the entry and say so.
            return null;
        }
    }

    public byte[] EncodeCommand(object command) => _codec.EncodeCommand(command, Command);

    public byte[] EncodeEvent(IRaftEvent emitted) => _codec.Values.Encode(emitted, Shape.Any, ValueUse.Request);

    public object DecodeCommand(ReadOnlyMemory<byte> command) =>
        CallbackWatch.OnDecoded(_codec.DecodeInstance(command, Command, ValueUse.Request));

    public object DecodeQuery(ReadOnlyMemory<byte> query) => CallbackWatch.OnDecoded(_codec.Decode(query, Shape.Any, ValueUse.Request)!);

    public object DecodeState(ReadOnlyMemory<byte> state) => _codec.DecodeInstance(state, _state, ValueUse.State);

    public object CopyState(object state) => _codec.Values.Copy(state, _state);

    /// <summary>The state in this build's own form, for this process only.</summary>
    public byte[] EncodeOwnState(object state, bool readsBack)
    {
        byte[] bytes = _codec.Values.EncodeState(state, _state, exact: true, out Action? readBack);
        (readsBack ? readBack : null)?.Invoke();
        return bytes;
    }

    public byte[] EncodeResult(object? result, ReadOnlySpan<byte> command, Func<Exception, string?>? whyRejected = null) =>
        _codec.EncodeReply(
            result, _result, command, "The command was applied, but its result cannot be returned.", Finalized.Form, whyRejected);

    /// <summary>
    /// The last step of applying a command. Encoding can run the application's code, such as a lazy sequence, and that code can change the
    /// state. So a result that nobody wants is left out only if it is plain data, and is otherwise encoded as on every other member.
    /// </summary>
    public byte[] Complete<TResult>(
        TResult result, ReadOnlySpan<byte> command, bool isWanted, Func<Exception, string?>? whyRejected = null) =>
        !isWanted && (_areResultsPlain || _codec.Values.IsPlainReply(result, command)) ? [] : EncodeResult(result, command, whyRejected);

    public byte[] EncodeAnswer(object? answer, ReadOnlySpan<byte> query) => EncodeAnswer(answer, query, Finalized.Form);

    public byte[] EncodeAnswer(object? answer, ReadOnlySpan<byte> query, FinalizedForm? form) =>
        _codec.EncodeReply(answer, Shape.Any, query, "The answer to the query cannot be returned.", form);

    /// <summary>A snapshot that has been read back and compared.</summary>
    public byte[] EncodeState(object state, bool exact)
    {
        byte[] bytes = EncodeState(state, exact, out Action? readBack);
        readBack?.Invoke();
        return bytes;
    }

    /// <summary>Does only the part of <see cref="EncodeState(object, bool)"/> during which the state must not change.</summary>
    /// <exception cref="RaftSerializationException">Here or later: it cannot be encoded, or does not read back equal.</exception>
    /// <exception cref="NotFinalizedException">Here or later: the finalized build, or this one, could not load it without loss.</exception>
    public SavedState SaveState(object state, bool exact)
    {
        if (exact && _codec.Values.Capture(state, _state) is { } captured)
        {
            FinalizedForm? form = Finalized.Form;
            return new(captured.IsLarge(), (write, cancellation) => Finalized.Write(captured, form, write, cancellation));
        }

        byte[] bytes = EncodeState(state, exact, out Action? readBack);
        return new(CapturedState.IsLarge(bytes.Length), (write, _) =>
        {
            readBack?.Invoke();
            write(bytes);
        });
    }

    /// <inheritdoc cref="ValueCodec.Digest(Func{object}, Shape, FinalizedForm, DigestLayout)"/>
    public ulong? Digest(Func<object> save) => _codec.Values.Digest(save, _state);

    /// <summary>Does only the part of <see cref="Digest"/> during which the state must not change. The result does the rest.</summary>
    public Func<CancellationToken, ulong?> BeginDigest(Func<object> save, out bool isLarge, DigestLayout? layout = null)
    {
        FinalizedForm? form = Finalized.HasFinalizedState ? Finalized.Form : null;

        // The digest tells what the state keeps from what Save makes, by capturing two calls. One will do if Save makes nothing.
        long allocated = GC.GetAllocatedBytesForCurrentThread();
        object saved = save();
        bool makesNothing = GC.GetAllocatedBytesForCurrentThread() == allocated && ReferenceEquals(saved, save());
        CapturedState? earlier = _codec.Values.Capture(saved, _state, withValues: makesNothing), state = earlier;
        if (earlier is { HasMadeParts: false } && makesNothing)
        {
            earlier = null;
        }
        else if (earlier is not null)
        {
            state = _codec.Values.Capture(save(), _state);
        }

        if (state is not null)
        {
            isLarge = state.IsLarge();
            return cancellation => state.Digest(earlier, cancellation, form, layout);
        }

        isLarge = false;
        ulong? digest = _codec.Values.Digest(save, _state, form, layout);
        return _ => digest;
    }

    private byte[] EncodeState(object state, bool exact, out Action? readBack)
    {
        _ = state ?? throw new RaftSerializationException("Save() returned null.");
        byte[] own = _codec.Values.EncodeState(state, _state, exact, out readBack);
        return Finalized.TranslateState(state, own, ref readBack);
    }
}
