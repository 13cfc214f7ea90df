using System.Collections.Concurrent;
using Akka.Actor;
using RaftActors.Features.Commands;
using RaftActors.Internal.Client.Codecs;
using RaftActors.Internal.Client.Requests;
using RaftActors.Internal.Members.FsmCaller.Deployments;
using RaftActors.Internal.Values;

namespace RaftActors.Internal.Members.FsmCaller.Typed;

/// <summary>
/// Encodes and decodes the commands, replies and snapshots of one typed state machine. Thread-safe, except for <see cref="Finalized"/>.
/// </summary>
internal sealed class MachineCodec
{
    /// <summary>This build's schema for each class of state machine, cached because a catalog starts many streams of one type.</summary>
    private static readonly ConcurrentDictionary<(Type Machine, Type Command, Type Result), Lazy<BuildSchema>> Schemas = new();

    /// <summary>
    /// The types that each class of state machine declares in its handlers, with the events that it may emit. Cached like
    /// <see cref="Schemas"/>.
    /// </summary>
    private static readonly ConcurrentDictionary<(Type Machine, Type Command), Type[]> Declarations = new();

    /// <summary>The serializer for the values of all typed streams, to which this class adds one state machine's declared types.</summary>
    private readonly ObjectCodec _codec;

    /// <summary>How values of the commands' declared result type map to JSON. Results are encoded with it.</summary>
    private readonly Shape _result;

    /// <summary>
    /// How the object that the state machine saves in a snapshot maps to JSON; the mapping of <c>object</c> if it declares no such type.
    /// </summary>
    private readonly Shape _state;

    /// <summary>
    /// The state machine's class if its command types cannot all be listed at the start, so that each command has to be checked for a
    /// handler; otherwise null.
    /// </summary>
    private readonly Type? _withUnlistedCommands;

    /// <summary>
    /// True if every value of the result type is plain data, whose encoding runs none of the application's code. A result that nobody waits
    /// for then need not be encoded.
    /// </summary>
    private readonly bool _areResultsPlain;

    /// <summary>
    /// Creates the codec, and checks that the state machine's types can be stored, and that every known command has a handler.
    /// </summary>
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

    /// <summary>How values of the commands' base type map to JSON. Commands are encoded and decoded with it.</summary>
    public Shape Command { get; }

    /// <summary>The actor system whose serializers and actor references the values use.</summary>
    public ExtendedActorSystem System => _codec.System;

    /// <summary>
    /// The state machine's schema, and the forms in which values are written so that the previous build can read them during a deployment.
    /// </summary>
    public FinalizedCodec Finalized { get; }

    /// <summary>
    /// A fingerprint of the command and state types, by which the test kit names its stored samples. It changes when a type or member is
    /// added, removed or renamed, but not when it moves.
    /// </summary>
    public ulong Contracts => ValueCodec.Fingerprint(Command.Type) + ValueCodec.Fingerprint(_state.Type);

    /// <summary>True if the runtime can hash the saved state. False if one of Akka's serializers decides what belongs to it.</summary>
    public bool CanDigest => _codec.Values.CanDigest(_state.Type);

    /// <summary>
    /// Explains why an encoded command has no handler, so that it can be refused before it stops every member. Null unless that is certain.
    /// </summary>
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

    /// <summary>Serializes a command of this state machine, such as that of a timer, for the log.</summary>
    public byte[] EncodeCommand(object command) => _codec.EncodeCommand(command, Command);

    /// <summary>Serializes an event that a handler has emitted, for subscribers.</summary>
    public byte[] EncodeEvent(IRaftEvent emitted) => _codec.Values.Encode(emitted, Shape.Any, ValueUse.Request);

    /// <summary>
    /// Deserializes a command, and tells the <see cref="CallbackWatch"/> its type, so that a call that hangs can be named.
    /// </summary>
    public object DecodeCommand(ReadOnlyMemory<byte> command) =>
        CallbackWatch.OnDecoded(_codec.DecodeInstance(command, Command, ValueUse.Request));

    /// <summary>Deserializes a query, and tells the <see cref="CallbackWatch"/> its type, so that a call that hangs can be named.</summary>
    public object DecodeQuery(ReadOnlyMemory<byte> query) => CallbackWatch.OnDecoded(_codec.Decode(query, Shape.Any, ValueUse.Request)!);

    /// <summary>Deserializes the state object of a snapshot.</summary>
    public object DecodeState(ReadOnlyMemory<byte> state) => _codec.DecodeInstance(state, _state, ValueUse.State);

    /// <summary>
    /// Returns a deep copy of a state object, as a snapshot of it would be loaded. A copy can answer reads during a migration, or be the
    /// start of a replay.
    /// </summary>
    public object CopyState(object state) => _codec.Values.Copy(state, _state);

    /// <summary>
    /// Serializes a state with this build's own names, to compare it with another within this process; the bytes are never stored. With
    /// <paramref name="readsBack"/>, it also checks that they read back equal.
    /// </summary>
    public byte[] EncodeOwnState(object state, bool readsBack)
    {
        byte[] bytes = _codec.Values.EncodeState(state, _state, out Action? readBack);
        if (readsBack)
        {
            readBack?.Invoke();
        }

        return bytes;
    }

    /// <summary>Serializes a command's result. A result that cannot be encoded becomes a reply that says so.</summary>
    public byte[] EncodeResult(object? result, Func<Exception, string?>? whyRejected = null) =>
        _codec.EncodeReply(result, _result, "The command was applied, but its result cannot be returned.", Finalized.Form, whyRejected);

    /// <summary>
    /// Encodes a command's result as the last step of applying it, or returns an empty reply if nobody wants it. Encoding can run the
    /// application's code, such as a lazy sequence, and that code can change the state. So a result is left out only if it is plain data,
    /// and is otherwise encoded as on every other member.
    /// </summary>
    public byte[] Complete<TResult>(TResult result, bool isWanted, Func<Exception, string?>? whyRejected = null)
    {
        bool mayBeLeftOut = !isWanted && (_areResultsPlain || _codec.Values.IsPlainReply(result));
        return mayBeLeftOut ? [] : EncodeResult(result, whyRejected);
    }

    /// <summary>
    /// Serializes a query's answer. During a deployment, types and members get the names that the application's previous build knows.
    /// </summary>
    public byte[] EncodeAnswer(object? answer) => EncodeAnswer(answer, Finalized.Form);

    /// <summary>
    /// Serializes a query's answer. <paramref name="form"/> gives the names of types and members that the previous build knows during a
    /// deployment; null means this build's own.
    /// </summary>
    public byte[] EncodeAnswer(object? answer, FinalizedForm? form) =>
        _codec.EncodeReply(answer, Shape.Any, "The answer to the query cannot be returned.", form);

    /// <summary>Serializes a state for a snapshot, and checks that the bytes read back equal.</summary>
    public byte[] EncodeState(object state)
    {
        byte[] bytes = EncodeState(state, out Action? readBack);
        readBack?.Invoke();
        return bytes;
    }

    /// <summary>
    /// Captures or serializes a state for a snapshot. It does only the part during which the state must not change, and the result does the
    /// rest.
    /// </summary>
    /// <exception cref="RaftSerializationException">Here or later: it cannot be encoded, or does not read back equal.</exception>
    /// <exception cref="NotFinalizedException">Here or later: the finalized build, or this one, could not load it without loss.</exception>
    public SavedState SaveState(object state)
    {
        if (_codec.Values.Capture(state, _state) is { } captured)
        {
            FinalizedForm? form = Finalized.Form;
            return new(captured.IsLarge(), (write, cancellation) => Finalized.Write(captured, form, write, cancellation));
        }

        byte[] bytes = EncodeState(state, out Action? readBack);
        return new(CapturedState.IsLarge(bytes.Length), (write, _) =>
        {
            readBack?.Invoke();
            write(bytes);
        });
    }

    /// <summary>
    /// Hashes the state that <paramref name="save"/> returns, on this thread; null if it cannot be hashed. The test kit compares states
    /// with it.
    /// </summary>
    public ulong? Digest(Func<object> save) => _codec.Values.Digest(save, _state);

    /// <summary>
    /// Begins to hash the state: it does only the part during which the state must not change, and the returned function does the rest.
    /// <paramref name="isLarge"/> says whether that is worth another thread.
    /// </summary>
    public Func<CancellationToken, ulong?> BeginDigest(Func<object> save, out bool isLarge, DigestLayout? layout = null)
    {
        FinalizedForm? form = Finalized.HasFinalizedState ? Finalized.Form : null;

        // The digest tells what the state keeps from what Save makes, by capturing two calls. One will do if Save makes nothing.
        long allocated = GC.GetAllocatedBytesForCurrentThread();
        object saved = save();
        bool makesNothing = GC.GetAllocatedBytesForCurrentThread() == allocated && ReferenceEquals(saved, save());
        CapturedState? earlier = _codec.Values.Capture(saved, _state, withValues: makesNothing);
        CapturedState? state = earlier;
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

    /// <summary>
    /// Serializes a state so that the finalized build, to which a deployment may still be rolled back, can load it. The check that the
    /// bytes read back equal is left to the caller, in <paramref name="readBack"/>.
    /// </summary>
    private byte[] EncodeState(object state, out Action? readBack)
    {
        _ = state ?? throw new RaftSerializationException("Save() returned null.");
        byte[] own = _codec.Values.EncodeState(state, _state, out readBack);
        return Finalized.TranslateState(state, own, ref readBack);
    }
}
