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

/// <summary>Turns the bytes of a stream into the objects of a typed state machine, and its results into bytes.</summary>
internal sealed class TypedStateMachine<TCommand, TResult> : IStateMachine, ITypedMachine
    where TCommand : notnull
{
    private readonly Func<object> _create;
    private readonly MovableMachine<TCommand, TResult>? _movable;
    private MachineCodec _codec;
    private QueryTarget _queries;
    private bool _hasTimedHandlers;
    private Func<object, bool>? _isImmutable;

    public TypedStateMachine(IStateMachine<TCommand, TResult> machine, ObjectCodec codec, Func<object> create)
    {
        (MachineType, _create) = (machine.GetType(), create);
        Use(machine, new(codec, MachineType, typeof(TCommand), typeof(TResult)), machine is IStateOnDisk onDisk ? new(onDisk) : null);
        _movable = ShapeAnalysis.ArgumentOf(MachineType, typeof(IMovedFrom<>)) is { } inMemory ? new(this, inMemory, _codec, codec) : null;
    }

    /// <summary>The application's object. A rewind or a move replaces it.</summary>
    public IStateMachine<TCommand, TResult> Machine { get; private set; }

    public FinalizedCodec Finalized => _codec.Finalized;

    public bool IsTimed => _hasTimedHandlers || Store is not null;

    public MemberStore? Store { get; private set; }

    public IMovable? Movable => _movable;

    public StreamTables Tables { get; } = new();

    public int Loads { get; private set; }

    public Type MachineType { get; }

    public int StateMachineVersion => Machine.StateMachineVersion;

    public MethodInfo? OwnHash { get; private set; }

    public Type TypeInUse => Machine.GetType();

    public OutcomeDigest Outcomes { get; } = new();

    public bool CanDigest => OwnHash is not null || Store is not null || (Streamed is null && Snapshots is not null && _codec.CanDigest);

    public bool MayUseThreads => OwnThread.IsAllowed(_codec.System);

    public bool HasOpaqueState => Streamed is not null || !_codec.CanDigest;

    public bool SupportsSnapshots => Store is not null || Streamed is not null || Snapshots is not null;

    public ApplyStage FailedIn => Context.Stage;

    public bool HasAppliedCommand { get; private set; }

    public Action<EntryId>? AfterHandler { get; set => Context.AfterHandler = field = value; }

    object ITypedMachine.Application
    {
        get => Machine;
        set
        {
            Machine = (IStateMachine<TCommand, TResult>)value;
            RenewUndo();
        }
    }

    IRewindable ITypedMachine.Memory => Memory;

    private MemoryHistory<TCommand, TResult> Memory { get; set; }

    private IObjectSnapshots? Snapshots => Machine as IObjectSnapshots;

    private IStreamedSnapshots? Streamed => Machine as IStreamedSnapshots;

    /// <summary>The state was built from the log's first entry, and not by a bootstrap.</summary>
    private bool IsWholeLog => Ineffective.KnownAfter == LogIndex.Zero;

    /// <summary>Without rules there is no stream, as in a check of the state machine.</summary>
    private byte Format => Finalized.Rules.Format is > 0 and var format ? format : LogRules.CurrentFormat;

    private IneffectiveEntries Ineffective => field ??= Tables.Get<ReaderTable>().Ineffective;

    private ApplyContext Context { get; set; }

    /// <summary>Continues with an object of this class, on the same tables.</summary>
    [MemberNotNull(nameof(Machine), nameof(_codec), nameof(_queries), nameof(Context), nameof(Memory))]
    public void Use(IStateMachine<TCommand, TResult> machine, MachineCodec codec, MemberStore? store)
    {
        Machine = machine;
        _codec = codec;
        _queries = new(query => Machine.Query(query), codec, shutDown: null);
        OwnHash = StateDigest.StateHashOf(machine.GetType(), typeof(IStateMachine<TCommand, TResult>));
        (_hasTimedHandlers, Store) = (Handlers.IsTimed(machine.GetType()), store);
        Context = new(Tables.Get<TimerTable>(), codec, _hasTimedHandlers, store) { CountsFields = !CanDigest, AfterHandler = AfterHandler };
        Memory = new(this, Context, codec, Ineffective);
        RenewUndo();
    }

    public void Apply(CommittedEntries entries)
    {
        Memory.Trim();
        Store?.Operated?.UseFormat(Format);
        Store?.Operated?.UseVersion(entries.EffectiveVersion);
        foreach (CommittedEntry entry in entries)
        {
            try
            {
                Apply(entry, entries.EffectiveVersion);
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

    public void OnVersionRaised(int previous, int current) => Machine.OnVersionRaised(previous, current);

    public void UseFieldUndo(Func<object, bool> isImmutable)
    {
        _isImmutable = isImmutable;
        RenewUndo();
    }

    public object Create() => (Store is null ? _movable?.CreateInMemory() : null) ?? _create();

    public QueryTarget TargetFor(object application)
    {
        var machine = (IStateMachine<TCommand, TResult>)application;
        return new(machine.Query, _codec, machine == Machine ? null : machine.OnShutdown);
    }

    public void Drop(in CommittedEntry entry, byte[] reply)
    {
        Context.Reset();
        Ineffective.Add(entry.Index);
        EnvelopeRules.Remember(Tables, CommandEnvelope.Read(entry.Data), reply);
    }

    public void Skip(in CommittedEntry entry, byte[] reply)
    {
        Ineffective.Add(entry.Index);
        if (CommandEnvelope.TryRead(entry.Data) is { Time: not null } envelope && EnvelopeRules.Admit(Tables, envelope, null) is null)
        {
            EnvelopeRules.Remember(Tables, envelope, reply);
        }
    }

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

    public string? WhyUnhandled(ReadOnlyMemory<byte> command) => _codec.WhyUnhandled(command);

    public ReadOnlyMemory<byte> Query(ReadOnlyMemory<byte> query)
    {
        try
        {
            return query.Span.SequenceEqual(ObjectCodec.SchemaQuery.Span)
                ? Finalized.Rules.Schema.AsMemory()
                : Answer(DecodeQuery(query), query.Span, Finalized.Form);
        }
        catch (CommandRejectedException e)
        {
            return ObjectCodec.EncodeRejection(e.Message);
        }
    }

    public object DecodeQuery(ReadOnlyMemory<byte> query) => _codec.DecodeQuery(query);

    // An answer that is serialized shares nothing with the state, which goes on changing.
    public byte[] Answer(object query, ReadOnlySpan<byte> encoded, FinalizedForm? form) =>
        query is OperatorQuery own ? Answer(own) : _queries.Answer(query, encoded, form);

    public ulong StateHash() => Machine.StateHash();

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
            // Before the first await, in turn with the commands.
            SavedState state = _codec.SaveState(Snapshots!.SaveObject(), exact: Finalized.Rules.Format > 0);
            await SnapshotBytes.WriteAsync(state, destination, _codec.System, cancellationToken).ConfigureAwait(false);
        }
        catch (RaftSerializationException e)
        {
            throw new SnapshotMismatchException(e.Message, e);
        }
    }

    public async Task LoadSnapshotAsync(Stream source, CancellationToken cancellationToken)
    {
        Memory.DropCopy();
        RenewUndo();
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

    public void OnLeaderStart(Term term) => Machine.OnLeaderStart(term);

    public void OnLeaderStop(Term term, string reason) => Machine.OnLeaderStop(term, reason);

    public void OnShutdown() => Machine.OnShutdown();

    /// <summary>The previous one may be for another class, and keeps the state alive that is being replaced.</summary>
    private void RenewUndo() => Context.Undo = Store is null && _isImmutable?.Invoke(Machine) == true ? new(Machine.GetType()) : null;

    private byte[] Answer(OperatorQuery query)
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

    private void Apply(in CommittedEntry entry, int version)
    {
        // The signs of a predecessor in memory without snapshots: its checkpoint, or an unstamped command, which no leader on disk writes.
        bool hasEnvelope = CommandEnvelope.IsPresent(entry.Data.Span);
        if (Store is not null && _movable is null
            && (entry.Index <= Tables.InMemoryUpTo || (!hasEnvelope && Tables.Time == 0 && IsWholeLog)))
        {
            throw new WrongKindOfStateException(isMachineOnDisk: true);
        }

        if (!hasEnvelope)
        {
            Reply(entry, Context.Apply(Machine, CommandVersion.Unwrap(entry.Data), new(entry.Term, entry.Index), version, entry.HasWaiter));
            return;
        }

        CommandEnvelope envelope = CommandEnvelope.Read(entry.Data);
        if (EnvelopeRules.Admit(Tables, envelope, entry.HasWaiter ? _codec : null) is { } instead)
        {
            Ineffective.Add(entry.Index);
            Outcomes.Add(entry.Index, null);
            entry.Reply(instead);
            return;
        }

        bool isChange = OperatorChange.Is(envelope.Command.Span) && Finalized.Rules.Format >= LogRules.OperatorFormat;
        byte[] reply = isChange ? Context.Change(envelope, new(entry.Term, entry.Index), version, Tables.Time) : Context.Apply(
            Machine,
            CommandVersion.Unwrap(envelope.Command),
            new(entry.Term, entry.Index),
            version,
            isWanted: entry.HasWaiter || envelope.Kind == EnvelopeKind.Idempotent,
            time: envelope.Time is null ? null : Tables.Time,
            envelope.Flags);
        EnvelopeRules.Remember(Tables, envelope, reply);
        Reply(entry, reply, isStampOld: envelope.Time < Tables.Time, isChange);
    }

    private void Reply(in CommittedEntry entry, byte[] reply, bool isStampOld = false, bool isChange = false)
    {
        bool isRejected = ObjectCodec.IsRejection(reply);
        HasAppliedCommand |= !isRejected && !isChange;
        Outcomes.Add(entry.Index, isRejected ? null : Context.Outcome);
        Memory.Trail.Add(entry.Index, isRejected ? null : Context.Outcome, Context.CountsFields);
        if ((isRejected || isStampOld || Context.RefusedTimers is not null) && Store is null)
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
    public static bool IsOne(Type type) => InterfaceOf(type) is not null;

    public static IStateMachine Wrap(object machine, ExtendedActorSystem system, Func<object> create) =>
        (IStateMachine)typeof(TypedStateMachine<,>).MakeGenericType(InterfaceOf(machine.GetType())!.GetGenericArguments())
            .GetConstructors()[0].Invoke(BindingFlags.DoNotWrapExceptions, null, [machine, new ObjectCodec(system), create], null);

    private static Type? InterfaceOf(Type type) => type.GetInterfaces().FirstOrDefault(i => i.IsGenericType && i.GetGenericTypeDefinition() == typeof(IStateMachine<,>));
}
