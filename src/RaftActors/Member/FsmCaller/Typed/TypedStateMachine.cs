using System.Diagnostics.CodeAnalysis;
using System.Reflection;
using Akka.Actor;
using RaftActors.Features.Commands;
using RaftActors.Features.Readers;
using RaftActors.Features.Tables;
using RaftActors.Features.Timers;
using RaftActors.Features.Versions;
using RaftActors.Internal.Client.Codecs;
using RaftActors.Internal.Client.Requests;
using RaftActors.Internal.Members.FsmCaller.Deployments;
using RaftActors.Internal.Members.FsmCaller.Stores;
using RaftActors.Internal.Values;
using RaftActors.Threads;

namespace RaftActors.Internal.Members.FsmCaller.Typed;

/// <summary>
/// Adapts a typed state machine to the byte interface that the runtime calls: decodes commands and queries, calls the application's object,
/// and encodes its results. It also holds the runtime's tables of timers, idempotency keys and readers.
/// </summary>
internal sealed class TypedStateMachine<TCommand, TResult> : IStateMachine, ITypedMachine
    where TCommand : notnull
{
    /// <summary>The application's factory, which creates a new object when the state has to be rebuilt.</summary>
    private readonly Func<object> _create;

    /// <summary>
    /// Moves the state from memory to disk; null unless the application's class implements <see cref="IMovedFrom{TInMemory}"/>.
    /// </summary>
    private readonly MovableMachine<TCommand, TResult>? _movable;

    /// <summary>Encodes and decodes the commands, replies and snapshots of the class in use. A move to disk replaces it.</summary>
    private MachineCodec _codec;

    /// <summary>Runs queries on the current <see cref="Machine"/>, and encodes their answers.</summary>
    private QueryTarget _queries;

    /// <summary>
    /// True if a handler of the class in use takes an <see cref="IApplyContext"/>, and so may use the replicated time, timers or events.
    /// </summary>
    private bool _hasTimedHandlers;

    /// <summary>
    /// Tests whether an object's fields refer only to immutable values, so that a failed command can be undone by restoring those fields.
    /// Null until <see cref="UseFieldUndo"/>.
    /// </summary>
    private Func<object, bool>? _isImmutable;

    /// <summary>
    /// Wraps the application's object, and checks that its types can be stored. A state on disk gets its store, which is opened later.
    /// </summary>
    public TypedStateMachine(IStateMachine<TCommand, TResult> machine, ObjectCodec codec, Func<object> create)
    {
        MachineType = machine.GetType();
        _create = create;
        MachineCodec machineCodec = new(codec, MachineType, typeof(TCommand), typeof(TResult));
        MemberStore? store = machine is IStateOnDisk onDisk ? new(onDisk) : null;
        Use(machine, machineCodec, store);
        _movable = ShapeAnalysis.ArgumentOf(MachineType, typeof(IMovedFrom<>)) is { } inMemory ? new(this, inMemory, _codec, codec) : null;
    }

    /// <summary>
    /// The application's object that applies the log. It is replaced when the state is rebuilt to undo a command, or moves to disk.
    /// </summary>
    public IStateMachine<TCommand, TResult> Machine { get; private set; }

    /// <summary>
    /// The state machine's schema, and the forms in which values are written so that the previous build can read them during a deployment.
    /// </summary>
    public FinalizedCodec Finalized => _codec.Finalized;

    /// <summary>True if the handlers or the store use the replicated time, so that the leader has to stamp every command.</summary>
    public bool IsTimed => _hasTimedHandlers || Store is not null;

    /// <summary>The store that holds a state on disk; null while the state is in memory.</summary>
    public MemberStore? Store { get; private set; }

    /// <summary>
    /// Moves the state from memory to disk; null unless the application's class implements <see cref="IMovedFrom{TInMemory}"/>.
    /// </summary>
    public IMovable? Movable => _movable;

    /// <summary>The runtime's replicated tables beside the application's state: timers, idempotency keys and readers.</summary>
    public StreamTables Tables { get; } = new();

    /// <summary>
    /// How often a snapshot has replaced the state of an <see cref="ISnapshotOf{TState}"/>. A change shows that a hash which was computed
    /// in the background is of a former state.
    /// </summary>
    public int Loads { get; private set; }

    /// <summary>The class that the application has registered. Before a move to disk, it differs from <see cref="TypeInUse"/>.</summary>
    public Type MachineType { get; }

    /// <summary>The version of the logic that the application's object declares.</summary>
    public int StateMachineVersion => Machine.StateMachineVersion;

    /// <summary>The application's own <c>StateHash</c> method; null if its class has none.</summary>
    public MethodInfo? OwnHash { get; private set; }

    /// <summary>The class of the object that applies the log. Before a move to disk, that is the class in memory.</summary>
    public Type TypeInUse => Machine.GetType();

    /// <summary>
    /// A digest of the results and rejections of the commands since the last snapshot. Where state hashes cannot be compared, it shows
    /// whether a replay of the log has done the same as the original.
    /// </summary>
    public OutcomeDigest Outcomes { get; } = new();

    /// <summary>
    /// True if the state can be hashed for comparison: by the application's <c>StateHash</c>, by the store, or from the snapshot object.
    /// </summary>
    public bool CanDigest => OwnHash is not null || Store is not null || (Streamed is null && Snapshots is not null && _codec.CanDigest);

    /// <summary>True if work such as a long query may get a thread of its own. False in a simulation, which runs in virtual time.</summary>
    public bool MayUseThreads => OwnThread.IsAllowed(_codec.System);

    /// <summary>
    /// True if the application or one of Akka's serializers writes the snapshots, so that no schema describes them. The runtime then cannot
    /// tell whether the previous build could load one.
    /// </summary>
    public bool HasOpaqueState => Streamed is not null || !_codec.CanDigest;

    /// <summary>
    /// True if the state can be saved, so that the log can be compacted: it is on disk, or the class implements a snapshot interface.
    /// </summary>
    public bool SupportsSnapshots => Store is not null || Streamed is not null || Snapshots is not null;

    /// <summary>
    /// The stage in which the latest command threw, such as decoding or its handler; <c>None</c> if it did not throw. It decides whether
    /// the command may be skipped, and whether the state has to be rebuilt.
    /// </summary>
    public ApplyStage FailedIn => Context.Stage;

    /// <summary>
    /// True once a command of the application has ended without an exception or a rejection. It is the evidence that a new build does not
    /// throw on every command.
    /// </summary>
    public bool HasAppliedCommand { get; private set; }

    /// <summary>Called after a command's handler has returned. Only the test kit sets it, and throws there to force an undo.</summary>
    public Action<EntryId>? AfterHandler
    {
        get;
        set
        {
            field = value;
            Context.AfterHandler = value;
        }
    }

    /// <summary>
    /// The application's object that applies the log, without its type arguments. A new one is set when the state is rebuilt to undo a
    /// command, which also renews the undo of its fields.
    /// </summary>
    object ITypedMachine.Application
    {
        get => Machine;
        set
        {
            Machine = (IStateMachine<TCommand, TResult>)value;
            RenewFieldUndo();
        }
    }

    /// <summary>The records with which a state in memory is rebuilt in a new object, to undo a failed command or a migration.</summary>
    IRewindable ITypedMachine.Memory => Memory;

    /// <summary>Records what it takes, besides the log, to repeat exactly the same calls on a new object of a state in memory.</summary>
    private MemoryHistory<TCommand, TResult> Memory { get; set; }

    /// <summary>The application's object if it saves its state as one serializable object; otherwise null.</summary>
    private IObjectSnapshots? Snapshots => Machine as IObjectSnapshots;

    /// <summary>The application's object if it writes and reads its snapshots as a stream itself; otherwise null.</summary>
    private IStreamedSnapshots? Streamed => Machine as IStreamedSnapshots;

    /// <summary>
    /// True if the state was built from the log's first entry on, and not from an initial state that the stream was bootstrapped with.
    /// </summary>
    private bool IsWholeLog => Ineffective.KnownAfter == LogIndex.Zero;

    /// <summary>
    /// The format number that the log's rules have set for the stream, which the store is told before it runs commands or a preview. If
    /// none is set, as when a test checks the state machine without a stream, this build's current format applies.
    /// </summary>
    private byte Format => Finalized.Rules.Format is > 0 and var format ? format : LogRules.CurrentFormat;

    /// <summary>
    /// The committed entries that had no effect on the state, such as rejected, duplicate or skipped commands. Replays and subscriptions
    /// leave them out.
    /// </summary>
    private IneffectiveEntries Ineffective => field ??= Tables.Get<ReaderTable>().Ineffective;

    /// <summary>Applies one command at a time, and keeps what the latest one did: its outcome, its events, or where it threw.</summary>
    private ApplyContext Context { get; set; }

    /// <summary>
    /// Switches to this object, codec and store, and keeps the runtime's tables. The constructor calls it, and so does a move between the
    /// class in memory and the class on disk.
    /// </summary>
    [MemberNotNull(nameof(Machine), nameof(_codec), nameof(_queries), nameof(Context), nameof(Memory))]
    public void Use(IStateMachine<TCommand, TResult> machine, MachineCodec codec, MemberStore? store)
    {
        Machine = machine;
        _codec = codec;
        _queries = new(query => Machine.Query(query), codec, shutDown: null);
        OwnHash = StateDigest.StateHashOf(machine.GetType(), typeof(IStateMachine<TCommand, TResult>));
        _hasTimedHandlers = Handlers.IsTimed(machine.GetType());
        Store = store;
        Context = new(Tables.Get<TimerTable>(), codec, _hasTimedHandlers, store) { CountsFields = !CanDigest, AfterHandler = AfterHandler };
        Memory = new(this, Context, codec, Ineffective);
        RenewFieldUndo();
    }

    /// <summary>
    /// Applies each command in order. If one throws, its index is recorded in the entries before the exception is rethrown, so that the
    /// caller knows which command to pause at. A command that only a newer build can decode is also marked as certainly not applied.
    /// </summary>
    public void Apply(CommittedEntries entries)
    {
        Memory.Trim();
        Store?.Operated?.UseFormat(Format);
        Store?.Operated?.UseVersion(entries.EffectiveVersion);
        foreach (CommittedEntry entry in entries)
        {
            try
            {
                ApplyEntry(entry, entries.EffectiveVersion);
            }
            catch (Exception e)
            {
                entries.FailedAt = entry.Index;
                if (e is NewerVersionNeededException)
                {
                    // The command was not decoded, so the state is exactly that before it.
                    entries.RollBackFrom(entry.Index, e);
                }

                throw;
            }
        }
    }

    /// <summary>Tells the application's object that the stream's effective version has risen.</summary>
    public void OnVersionRaised(int previous, int current) => Machine.OnVersionRaised(previous, current);

    /// <summary>
    /// From now on, undoes a command that throws by restoring the object's fields, if the object passes this test of immutability. That
    /// avoids a replay of the log.
    /// </summary>
    public void UseFieldUndo(Func<object, bool> isImmutable)
    {
        _isImmutable = isImmutable;
        RenewFieldUndo();
    }

    /// <summary>
    /// Creates a new object of the class in use: the class in memory before a move to disk, and otherwise the registered class.
    /// Thread-safe.
    /// </summary>
    public object Create()
    {
        object? inMemory = Store is null ? _movable?.CreateInMemory() : null;
        return inMemory ?? _create();
    }

    /// <summary>
    /// Prepares an object of the class in use to answer queries on another thread. The target shuts the object down later, unless it is the
    /// one that applies the log.
    /// </summary>
    public QueryTarget TargetFor(object application)
    {
        var machine = (IStateMachine<TCommand, TResult>)application;
        return new(machine.Query, _codec, machine == Machine ? null : machine.OnShutdown);
    }

    /// <summary>
    /// Records a command that threw and is now skipped: it counts as ineffective, and its idempotency key gets this reply. Unlike in
    /// <see cref="Skip"/>, the tables have admitted the command already.
    /// </summary>
    public void Drop(in CommittedEntry entry, byte[] reply)
    {
        Context.Reset();
        Ineffective.Add(entry.Index);
        EnvelopeRules.Remember(Tables, CommandEnvelope.Read(entry.Data), reply);
    }

    /// <summary>
    /// Records a command that the log says to skip, without calling its handler. The tables still see it, so that its timer is removed,
    /// and its idempotency key gets this reply. Returns true if they have admitted the command.
    /// </summary>
    public bool Skip(in CommittedEntry entry, byte[] reply)
    {
        Ineffective.Add(entry.Index);
        if (CommandEnvelope.TryRead(entry.Data) is not { Time: not null } envelope)
        {
            return false;
        }

        bool isAdmitted = EnvelopeRules.Admit(Tables, envelope, null) is null;
        if (isAdmitted)
        {
            EnvelopeRules.Remember(Tables, envelope, reply);
        }

        return isAdmitted;
    }

    /// <summary>
    /// Hashes the state and the runtime's tables as they are now, for a comparison between members. It uses the application's
    /// <c>StateHash</c>, the store's digest, or the snapshot object. A large object is finished on another thread, unless
    /// <paramref name="isAtOnce"/> is true.
    /// </summary>
    public ValueTask<ulong> DigestAsync(CancellationToken cancellation, bool isAtOnce = false, DigestLayout? layout = null)
    {
        ulong tables = Tables.Digest;
        if (OwnHash is not null || Store is not null)
        {
            return new(tables + (OwnHash is not null ? Machine.StateHash() : Store!.Digest));
        }

        Func<CancellationToken, ulong?> digest = _codec.BeginDigest(Snapshots!.SaveObject, out bool isLarge, layout);
        return isLarge && !isAtOnce && MayUseThreads ? new(OwnThread.Run(Complete)) : new(Complete());

        ulong Complete() =>
            tables + (digest(cancellation) ?? throw new NotSupportedException("The state cannot be digested. Implement StateHash()."));
    }

    /// <summary>
    /// Explains why an encoded command has no handler, so that it can be refused before it stops every member. Null unless that is certain.
    /// </summary>
    public string? WhyUnhandled(ReadOnlyMemory<byte> command) => _codec.WhyUnhandled(command);

    /// <summary>
    /// Answers an encoded query: the runtime's schema query itself, and any other through the application's handler. A rejection becomes an
    /// encoded reply.
    /// </summary>
    public ReadOnlyMemory<byte> Query(ReadOnlyMemory<byte> query)
    {
        try
        {
            return query.Span.SequenceEqual(ObjectCodec.SchemaQuery.Span)
                ? Finalized.Rules.Schema.AsMemory()
                : Answer(DecodeQuery(query), Finalized.Form);
        }
        catch (CommandRejectedException e)
        {
            return ObjectCodec.EncodeRejection(e.Message);
        }
    }

    /// <summary>Deserializes a query into the object that its handler gets.</summary>
    public object DecodeQuery(ReadOnlyMemory<byte> query) => _codec.DecodeQuery(query);

    /// <summary>
    /// Runs a decoded query of the application or an operator, and serializes the answer. The bytes share nothing with the state, which
    /// keeps changing.
    /// </summary>
    public byte[] Answer(object query, FinalizedForm? form) =>
        query is OperatorQuery own ? AnswerOperator(own) : _queries.Answer(query, form);

    /// <summary>Returns the application's own hash of its state.</summary>
    public ulong StateHash() => Machine.StateHash();

    /// <summary>
    /// Writes the application's state to a snapshot: through its own stream method, or by serializing the object that it saves. It also
    /// restarts the digest of outcomes, because a replay may begin at this snapshot.
    /// </summary>
    public async Task SaveSnapshotAsync(Stream destination, CancellationToken cancellationToken)
    {
        Outcomes.Reset();
        Memory.Trail.OnSnapshot();
        if (Streamed is not null)
        {
            await Streamed.SaveSnapshotAsync(destination, cancellationToken).ConfigureAwait(false);
            return;
        }

        try
        {
            // The state is captured before the first await, while no command can change it.
            SavedState state = _codec.SaveState(Snapshots!.SaveObject());
            await SnapshotBytes.WriteAsync(state, destination, _codec.System, cancellationToken).ConfigureAwait(false);
        }
        catch (RaftSerializationException e)
        {
            throw new SnapshotMismatchException(e.Message, e);
        }
    }

    /// <summary>
    /// Replaces the application's state with a snapshot: through its own stream method, or by deserializing the saved object. The copy that
    /// was kept for rewinds is dropped, because it belongs to the old state.
    /// </summary>
    public async Task LoadSnapshotAsync(Stream source, CancellationToken cancellationToken)
    {
        Memory.DropCopy();
        RenewFieldUndo();
        if (Streamed is not null)
        {
            await Streamed.LoadSnapshotAsync(source, cancellationToken).ConfigureAwait(false);
            return;
        }

        if (Snapshots is null)
        {
            throw new NewerVersionNeededException($"This version of {TypeNames.Display(Machine.GetType())} has no snapshots.");
        }

        Loads++;
        Snapshots.LoadObject(
            _codec.DecodeState(await SnapshotBytes.ReadAsync(source, _codec.System, cancellationToken).ConfigureAwait(false)));
    }

    /// <summary>Tells the application's object that this member leads, with an up-to-date state.</summary>
    public void OnLeaderStart(Term term) => Machine.OnLeaderStart(term);

    /// <summary>Tells the application's object that this member no longer leads.</summary>
    public void OnLeaderStop(Term term, string reason) => Machine.OnLeaderStop(term, reason);

    /// <summary>Makes the last call to the application's object.</summary>
    public void OnShutdown() => Machine.OnShutdown();

    /// <summary>
    /// Creates a new <see cref="FieldUndo"/> if the state is in memory and immutable, and otherwise removes it. The previous one may be for
    /// another class, and would keep the state alive that is being replaced.
    /// </summary>
    private void RenewFieldUndo() =>
        Context.Undo = Store is null && _isImmutable?.Invoke(Machine) == true ? new(Machine.GetType()) : null;

    /// <summary>
    /// Has the store answer an operator's query, or preview an operator's change. A rejection is recorded in the query, and the result is
    /// then empty.
    /// </summary>
    private byte[] AnswerOperator(OperatorQuery query)
    {
        try
        {
            IOperatedStore store = Store?.Operated ?? throw new CommandRejectedException(OperatorQuery.NotSupported);
            if (query.IsPreview)
            {
                store.UseFormat(Format);
                store.UseVersion(Finalized.Rules.Version);
            }

            return store.Answer(query);
        }
        catch (CommandRejectedException e)
        {
            query.Rejection = e.Message;
            return [];
        }
    }

    /// <summary>
    /// Applies one committed command, with or without an envelope. A state on disk refuses a log that was written for a state in memory,
    /// unless its class can move from there.
    /// </summary>
    private void ApplyEntry(in CommittedEntry entry, int version)
    {
        bool hasEnvelope = CommandEnvelope.IsPresent(entry.Data.Span);
        if (Store is not null && _movable is null && WasWrittenForMemory(entry.Index, hasEnvelope))
        {
            throw new WrongKindOfStateException(isMachineOnDisk: true);
        }

        if (hasEnvelope)
        {
            ApplyEnvelope(entry, version);
            return;
        }

        byte[] reply = Context.Apply(Machine, CommandVersion.Unwrap(entry.Data), new(entry.Term, entry.Index), version, entry.HasWaiter);
        RecordOutcome(entry, reply);
    }

    /// <summary>
    /// True if an entry was written for an earlier state machine in memory, which had no snapshots that would show it. Either that one's
    /// checkpoint covers the entry, or the log begins with a command without a timestamp, which no leader with a state on disk writes.
    /// </summary>
    private bool WasWrittenForMemory(LogIndex index, bool hasEnvelope) =>
        index <= Tables.InMemoryUpTo || (!hasEnvelope && Tables.Time == 0 && IsWholeLog);

    /// <summary>
    /// Applies an entry whose command is wrapped in an envelope, with a timestamp, an idempotency key or a timer. The runtime's tables may
    /// answer it themselves, as for a key that is in use. Otherwise it goes to its handler, or to the store if it is an operator's change.
    /// </summary>
    private void ApplyEnvelope(in CommittedEntry entry, int version)
    {
        CommandEnvelope envelope = CommandEnvelope.Read(entry.Data);
        if (EnvelopeRules.Admit(Tables, envelope, entry.HasWaiter ? _codec : null) is { } replyOfTables)
        {
            Ineffective.Add(entry.Index);
            Outcomes.Add(entry.Index, null);
            entry.Reply(replyOfTables);
            return;
        }

        EntryId id = new(entry.Term, entry.Index);
        bool isOperatorChange = OperatorChange.Is(envelope.Command.Span) && Finalized.Rules.Format >= LogRules.OperatorFormat;
        byte[] reply;
        if (isOperatorChange)
        {
            reply = Context.Change(envelope, id, version, Tables.Time);
        }
        else
        {
            bool isWanted = entry.HasWaiter || envelope.Kind == EnvelopeKind.Idempotent;
            long? time = envelope.Time is null ? null : Tables.Time;
            reply = Context.Apply(
                Machine, CommandVersion.Unwrap(envelope.Command), id, version, isWanted, time, envelope.Flags, envelope.Seed);
        }

        EnvelopeRules.Remember(Tables, envelope, reply);
        RecordOutcome(entry, reply, isStampOld: envelope.Time < Tables.Time, isOperatorChange);
        if (envelope.Kind == EnvelopeKind.Timer && ObjectCodec.IsRejection(reply))
        {
            Tables.Get<TimerTable>().LastRejected = entry.Index;
        }
    }

    /// <summary>
    /// Records a handled command for replays and subscriptions, with its outcome and its events, and gives the entry its reply.
    /// <paramref name="isStampOld"/> is true if the handler saw a later time than the entry's own timestamp.
    /// </summary>
    private void RecordOutcome(in CommittedEntry entry, byte[] reply, bool isStampOld = false, bool isOperatorChange = false)
    {
        bool isRejected = ObjectCodec.IsRejection(reply);
        HasAppliedCommand |= !isRejected && !isOperatorChange;
        Outcome? outcome = isRejected ? null : Context.Outcome;
        Outcomes.Add(entry.Index, outcome);
        Memory.Trail.Add(entry.Index, outcome, Context.CountsFields);

        // A replay cannot tell from the log alone that the handler ran, which time it saw, or which timers it was refused.
        bool needsReplayNote = isRejected || isStampOld || Context.RefusedTimers is not null;
        if (needsReplayNote && Store is null)
        {
            Memory.Note(entry.Index, Tables.Time, Context.RefusedTimers);
        }

        if (isRejected)
        {
            Ineffective.Add(entry.Index);
        }
        else if (Context.Events is { } events)
        {
            Tables.Get<ReaderTable>().Events.Add(entry.Index, events.Events, events.Early);
        }

        entry.Reply(reply);
    }
}

/// <summary>Typed state machines whose types are known at run time only: from a configuration or a container.</summary>
internal static class TypedStateMachine
{
    /// <summary>True if a class is a typed state machine, that is, it implements <see cref="IStateMachine{TCommand, TResult}"/>.</summary>
    public static bool IsOne(Type type) => InterfaceOf(type) is not null;

    /// <summary>
    /// Creates the byte adapter for an application's object, by reflection. <paramref name="create"/> is the factory for further objects.
    /// </summary>
    public static IStateMachine Wrap(object machine, ExtendedActorSystem system, Func<object> create) =>
        (IStateMachine)typeof(TypedStateMachine<,>).MakeGenericType(InterfaceOf(machine.GetType())!.GetGenericArguments())
            .GetConstructors()[0].Invoke(BindingFlags.DoNotWrapExceptions, null, [machine, new ObjectCodec(system), create], null);

    /// <summary>
    /// Returns the <see cref="IStateMachine{TCommand, TResult}"/> that a class implements, with its type arguments; null if it has none.
    /// </summary>
    private static Type? InterfaceOf(Type type) =>
        type.GetInterfaces().FirstOrDefault(i => i.IsGenericType && i.GetGenericTypeDefinition() == typeof(IStateMachine<,>));
}
