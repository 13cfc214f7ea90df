using RaftActors.Disk;
using RaftActors.Features.Commands;
using RaftActors.Features.Readers;
using RaftActors.Features.Tables;
using RaftActors.Features.Timers;
using RaftActors.Internal.Client.Codecs;
using RaftActors.Internal.Members.FsmCaller.Typed;

namespace RaftActors.TestKit.Replay;

/// <summary>The model of a run with faults: an instance that applies the committed log once, and never leads or loads a snapshot.</summary>
internal sealed class SingleInstance<TCommand, TResult>(CheckSubject<TCommand, TResult> subject, MachineCodec codec) : IDisposable
    where TCommand : notnull
{
    // Everything that has changed the instance. After an exception a new instance repeats it, so the model relies on no undo.
    private readonly List<Action> _history = [];
    private Replica<TCommand, TResult>? _replica;
    private StreamTables _tables = new();
    private string? _folder;
    private int _version;

    // The reply and the joined events of the latest command.
    private Reply _reply = new([]);
    private byte[] _events = [];

    private Replica<TCommand, TResult> Replica => _replica ??= Start();

    public void Raise(int version, EntryId entry, UInt128 seed)
    {
        if (version > _version)
        {
            Do(() =>
            {
                // A new stream of an IMovedFrom begins in memory, and imports that state.
                IMovable? move = new TypedStateMachine<TCommand, TResult>(Replica.Machine, subject.Objects, subject.Create).Movable;
                move?.UseMemory();
                Replica.Raise(_version, version, move is null ? null : move.Import, entry, seed);
                _version = version;
            });
        }
    }

    public Reply Apply(LogEntry entry)
    {
        try
        {
            Do(() => Run(entry));
            return _reply;
        }
        catch (Exception e)
        {
            Dispose();
            (_tables, _version) = (new(), 0);
            _history.ForEach(step => step());
            return Skip(entry, Reply.Of(e));
        }
    }

    /// <summary>Leaves a command out. Its time, timer or idempotency key still counts.</summary>
    public Reply Skip(LogEntry entry, Reply failure)
    {
        Do(() =>
        {
            CommandEnvelope envelope = CommandEnvelope.Read(entry.Data);
            if (EnvelopeRules.Admit(_tables, envelope, null) is null)
            {
                EnvelopeRules.Remember(_tables, envelope, ObjectCodec.EncodeRefusal(RefusalCode.CommandFailed, failure.Failure!));
            }
        });
        _events = [];
        return _reply = failure;
    }

    /// <summary>Compares an observation of the index that this instance has reached. Null if they agree.</summary>
    public Finding? Compare(Observation seen) => seen switch
    {
        Observation.Result result when !result.Reply.Matches(_reply) =>
            Differs($"The result of entry {seen.Index}", seen, result.Reply, _reply),
        Observation.Answer answer => CompareAnswer(answer),
        Observation.Events events when !AreEqual(events.Joined, _events) =>
            Differs($"What entry {seen.Index} emits", seen, Show(events.Joined), Show(_events)),
        Observation.State state when state.Image.DifferenceFrom(StateImage.Of(Replica.Machine, codec, Replica.Disk?.Store, _tables))
            is { } difference => new($"The state of {seen.Who} is not that of a single instance: {difference}.", Finding.Differs),
        _ => null,
    };

    /// <summary>Throws if a state in memory cannot be saved. A member only logs that.</summary>
    public void RequireSnapshot() => (Replica.Disk is null ? Replica.SaveAsync() : Task.CompletedTask).GetAwaiter().GetResult();

    public void Dispose()
    {
        (Replica<TCommand, TResult>? replica, _replica) = (_replica, null);
        try
        {
            replica?.Stop();
        }
        finally
        {
            if (_folder is not null)
            {
                HeldFiles.DeleteFolder(_folder);
            }
        }
    }

    private static Finding Differs(string what, Observation seen, object actual, object expected) =>
        new($"{what} is {actual} on {seen.Who}, but {expected} on a single instance.", Finding.Differs, (actual as Reply)?.Cause);

    private static bool AreEqual(byte[] events, byte[] others) => EmittedEvents.Split(events)
        .SequenceEqual(EmittedEvents.Split(others), EqualityComparer<byte[]>.Create((one, other) => EncodedValues.AreEqual(one!, other!)));

    private static string Show(byte[] events) => $"[{string.Join(", ", EmittedEvents.Split(events).Select(EncodedValues.Show))}]";

    private Replica<TCommand, TResult> Start()
    {
        IStateMachine<TCommand, TResult> machine = subject.Create();
        _folder = machine is IStateOnDisk ? Directory.CreateTempSubdirectory("raft-check-").FullName : null;
        return new(machine, codec, machine is IStateOnDisk onDisk ? new ReplicaStore(onDisk, _folder!) : null);
    }

    private void Do(Action step)
    {
        step();
        _history.Add(step);
    }

    private void Run(LogEntry entry)
    {
        CommandEnvelope envelope = CommandEnvelope.Read(entry.Data);
        if (EnvelopeRules.Admit(_tables, envelope, codec) is { } instead)
        {
            (_reply, _events) = (new(instead), []);
            return;
        }

        ApplyContext context = new(_tables.Get<TimerTable>(), codec, Handlers.IsTimed(Replica.Machine.GetType()), Replica.Disk?.Store);
        long? time = envelope.Time is null ? null : _tables.Time;
        Replica.Disk?.EnsureBatch();
        byte[] reply = context.Apply(
            Replica.Machine, CommandVersion.Unwrap(envelope.Command), entry.Id, _version, true, time, envelope.Flags, envelope.Seed);
        Replica.Disk?.Commit();
        EnvelopeRules.Remember(_tables, envelope, reply);
        (_reply, _events) = (new(reply), context.Events?.Events ?? []);
    }

    private Finding? CompareAnswer(Observation.Answer seen) => Answer(seen.Query) switch
    {
        { Cause: RaftSerializationException e } => new($"{ObjectCodec.Describe(seen.Query)}: {e.Message}", Finding.CannotBeReturned, e),
        var own when !seen.Reply.Matches(own) => Differs($"The answer to {ObjectCodec.Describe(seen.Query)}", seen, seen.Reply, own),
        _ => null,
    };

    private Reply Answer(byte[] query)
    {
        try
        {
            return new(Replica.Answer(query));
        }
        catch (Exception e)
        {
            return Reply.Of(e);
        }
    }
}
