using RaftActors.Disk;
using RaftActors.Features.Commands;
using RaftActors.Features.Readers;
using RaftActors.Internal.Client.Codecs;
using RaftActors.Internal.Members.FsmCaller.Deployments;
using RaftActors.Internal.Members.FsmCaller.Typed;
using RaftActors.Internal.Values;

namespace RaftActors.TestKit.Replay;

/// <summary>One run of <see cref="StateMachineCheck"/>.</summary>
internal sealed class CheckRun<TCommand, TResult>(Func<IStateMachine<TCommand, TResult>> create, ObjectCodec objects, object[] queries)
    where TCommand : notnull
{
    private const string NotDeterministic =
        "Two members that applied the same commands differ. Apply must not depend on a clock, randomness or static fields.";

    private const string NotSeparate =
        "Applying it to one instance has changed another. Keep the state in fields of the state machine, and none of it in a static field "
        + "or in an object that the factory gives to several instances.";

    private const string NotRestored =
        "A member that restarted from a snapshot differs. Save and Load must cover the whole state, and nothing may depend on the order "
        + "of a Dictionary or HashSet.";

    private const string NotLinked =
        "A snapshot keeps only its items, so after a restart it no longer follows its source. Compute it in a property on each use, "
        + "make it again in Load, or store a copy, such as with ToList().";

    private const string NotReplaced = "A member that installed a snapshot differs. Load must replace the state, not add to it.";

    private const string NotReopened = "A member that restarted differs. Keep the whole state in the store, and none of it in fields.";

    private const string NotImported =
        "A member that received a copy of the store differs. Keep the whole state in the store, and none of it in fields.";

    private const string NotReplayed =
        "Replaying the old commands no longer gives what the earlier version stored. Keep the old logic for old entries with "
        + "StateMachineVersion, and do not depend on GetHashCode. If that version was never deployed, delete the sample.";

    private const string NeverAccepted =
        "What a handler does with an accepted command was therefore not checked. Add a command that is accepted, or leave that type out. "
        + "If time matters, use IApplyContext.Now and not the system's clock: in this check it starts on 2000-01-01, and each command "
        + "takes a second.";

    private const string NotMoved =
        "It is of a state in memory, and this state machine keeps its state on disk. To move the state, keep the previous class, and "
        + "implement IMovedFrom<PreviousClass> in the new one. If all streams have moved already, delete the sample.";

    private const string NotImportedAlike =
        "A member that had loaded a snapshot differs after the move to disk. Import must not depend on a clock, randomness, "
        + "or the order of a Dictionary or HashSet.";

    private const int FollowerBatch = 3;

    private readonly List<Replica<TCommand, TResult>> _running = [];
    private DirectoryInfo? _stores;
    private MachineCodec? _codec;
    private Type[] _events = [];
    private string _where = "At the start";

    private MachineCodec Codec => _codec!;

    public async Task RunAsync(TCommand[] commands, string? folder, bool isInSourceControl)
    {
        try
        {
            StoredSample sample = await CheckCommandsAsync(commands).ConfigureAwait(false);
            DeploymentCheck? deployment = null;
            if (folder is not null)
            {
                _where = $"Folder {folder}";
                Directory.CreateDirectory(folder);
                deployment = new(folder, Codec.Finalized, sample.Version, _events);
                await deployment.CompareAsync().ConfigureAwait(false);
                await CheckSamplesAsync(folder, sample.Version).ConfigureAwait(false);
            }

            if (string.Concat(AlwaysRejected(sample.Steps)) is { Length: > 0 } types)
            {
                throw new StateMachineCheckException(types + NeverAccepted);
            }

            if (folder is not null)
            {
                await WriteSampleAsync(folder, sample).ConfigureAwait(false);
                await deployment!.RecordAsync(isInSourceControl).ConfigureAwait(false);
            }
        }
        catch (Exception e) when (e is not StateMachineCheckException)
        {
            throw new StateMachineCheckException($"{_where}: {e.Message}", e);
        }
        finally
        {
            _running.ForEach(replica => replica.Stop());
            if (_stores is not null)
            {
                HeldFiles.DeleteFolder(_stores.FullName);
            }
        }
    }

    private Replica<TCommand, TResult> Start(int version = 0, string? storeFolder = null)
    {
        IStateMachine<TCommand, TResult> machine = create();
        if (_running.Exists(other => ReferenceEquals(other.Machine, machine)))
        {
            throw Mistake("The factory must create a new state machine for each call.");
        }

        _codec ??= new MachineCodec(objects, machine.GetType(), typeof(TCommand), typeof(TResult));
        Replica<TCommand, TResult> replica =
            new(machine, _codec, machine is IStateOnDisk onDisk ? new ReplicaStore(onDisk, storeFolder ?? NewStoreFolder()) : null);
        _running.Add(replica);
        replica.Raise(0, version);
        return replica;
    }

    /// <summary>An instance of the class that has written the sample, at this version. Before a move, that is the one in memory.</summary>
    private Replica<TCommand, TResult> StartFor(StoredSample sample, int version)
    {
        Replica<TCommand, TResult> own = Start();
        TypedStateMachine<TCommand, TResult>? adapter = own.Disk is null ? null : new(own.Machine, objects, create);
        if (adapter?.Movable is not { } move || sample.Version > move.LastVersionInMemory)
        {
            if (adapter is not null && (sample.Version == 0 || sample.Snapshot is null))
            {
                throw Mistake(NotMoved);
            }

            own.Raise(0, version);
            return own;
        }

        move.UseMemory();
        MachineCodec codec = new(objects, adapter.Machine.GetType(), typeof(TCommand), typeof(TResult), move.LastVersionInMemory);
        Replica<TCommand, TResult> inMemory = new(adapter.Machine, codec, null)
        {
            Move = (from, to) =>
            {
                own.Raise(from, to, move.Import);
                return own;
            },
        };
        _running.Add(inMemory);
        inMemory.Raise(0, version);
        return inMemory;
    }

    private string NewStoreFolder() =>
        Path.Combine((_stores ??= Directory.CreateTempSubdirectory("raft-check-")).FullName, Path.GetRandomFileName());

    private async Task<StoredSample> CheckCommandsAsync(TCommand[] commands)
    {
        Replica<TCommand, TResult> first = Start();
        _events = [.. BuildChanges.EventTypes(first.Machine.GetType(), typeof(TCommand), Codec.Finalized.Schema)];
        int version = first.Machine.StateMachineVersion;
        if (first.Disk is not null && version < 1)
        {
            throw Mistake($"StateMachineVersion is {version}. A state on disk needs 1 or more, so that OnVersionRaised can set it up.");
        }

        first.Raise(0, version);
        Replica<TCommand, TResult> second = Start(version), follower = Start(version);
        Replica<TCommand, TResult> restarted = Start(version), lagging = Start(version);
        (string notRestored, string notReplaced) = first.Disk is null ? (NotRestored, NotReplaced) : (NotReopened, NotImported);
        Replica<TCommand, TResult>? idle = first.Disk is null ? Start(version) : null;
        List<StoredSample.Step> steps = [];
        foreach ((int step, TCommand command) in commands.Index())
        {
            _where = $"Command {step + 1}";
            byte[] proposed = objects.EncodeCommand(command, Codec.Command);
            byte[] entry = CommandVersion.Unwrap(proposed).ToArray();
            _where += $", {ObjectCodec.Describe(entry)}";
            if (CommandVersion.Of(proposed) > version)
            {
                throw Mistake($"It requires version {CommandVersion.Of(proposed)}, but StateMachineVersion is {version}.");
            }

            (ulong?, ulong) before = (first.Digest, first.Machine.StateHash());
            ulong?[] earlier = Observe(idle), untouched = Observe(idle);
            byte[] result = first.Apply(entry, step, version);

            // What differs between any two looks, as after a query that writes, is not the command's doing.
            if (earlier.SequenceEqual(untouched) && !untouched.SequenceEqual(Observe(idle)))
            {
                throw Mistake(NotSeparate);
            }

            steps.Add(new(ObjectCodec.Describe(entry), entry, result, first.Events));
            Compare("The result", result, second.Apply(entry, step, version), NotDeterministic);
            CompareEvents(first.Events, second.Events, NotDeterministic);
            await CompareAsync(first, second, NotDeterministic).ConfigureAwait(false);
            follower.Apply(entry, step, version, hasCaller: false, endsBatch: (commands.Length - step - 1) % FollowerBatch == 0);
            await CompareAsync(first, follower, NotDeterministic).ConfigureAwait(false);
            if (ObjectCodec.IsRejection(result) && before != (first.Digest, first.Machine.StateHash()))
            {
                throw Mistake("The command was rejected, but it changed the state. Validate before you change anything.");
            }

            Compare("The result", result, restarted.Apply(entry, step, version), notRestored);
            CompareEvents(first.Events, restarted.Events, notRestored);
            if (await restarted.SaveAsync().ConfigureAwait(false) is { } snapshot)
            {
                _running.Remove(restarted);
                restarted.Stop();
                restarted = Start(storeFolder: restarted.Disk?.Folder);
                await (restarted.Disk is null ? restarted.LoadAsync(snapshot) : Task.CompletedTask).ConfigureAwait(false);
                if (Codec.CanDigest && first.Saved is { } saved && StateViews.Lost(saved, restarted.Saved!).ToArray() is [_, ..] views)
                {
                    throw Mistake($"{string.Join(". ", views)}. {NotLinked}");
                }

                await CompareAsync(first, restarted, notRestored).ConfigureAwait(false);
                await lagging.LoadAsync(snapshot).ConfigureAwait(false);
                await CompareAsync(first, lagging, notReplaced).ConfigureAwait(false);
            }
        }

        byte[]? schema = _events is [] ? null : [.. Codec.Finalized.Schema.Bytes];
        return new StoredSample(version, steps, await first.SaveAsync().ConfigureAwait(false), schema);
    }

    /// <summary>All that shows of a state in memory. A query may throw while the state is empty.</summary>
    private ulong?[] Observe(Replica<TCommand, TResult>? replica)
    {
        return replica is null ? [] : [.. queries.Select(AnswerTo), replica.Digest, replica.Machine.StateHash()];

        ulong? AnswerTo(object query)
        {
            try
            {
                return replica.Answer(objects.EncodeQuery(query)) is [ValueFormat.Kind, ..] answer
                    ? ValueDigest.Of(answer, EqualityMode.Content)
                    : null;
            }
            catch (Exception)
            {
                return null;
            }
        }
    }

    private IEnumerable<string> AlwaysRejected(IEnumerable<StoredSample.Step> steps) =>
        from step in steps.Index()
        group step by Codec.DecodeCommand(step.Item.Command).GetType() into ofType
        where ofType.All(step => ObjectCodec.IsRejection(step.Item.Result))
        let first = ofType.First()
        select $"No {ofType.Key.Name} was ever accepted. "
            + $"Command {first.Index + 1}, {first.Item.Text}, was {ObjectCodec.Describe(first.Item.Result)}{Environment.NewLine}";

    private async Task CheckSamplesAsync(string folder, int version)
    {
        foreach (string file in Directory.GetFiles(folder, "*.json").Order(StringComparer.Ordinal))
        {
            _where = $"Sample {file}";
            await CheckSampleAsync(await StoredSample.ReadAsync(file).ConfigureAwait(false), version).ConfigureAwait(false);
        }
    }

    private async Task WriteSampleAsync(string folder, StoredSample current)
    {
        ulong contracts = _events.Aggregate(Codec.Contracts, (sum, type) => sum + ValueCodec.Fingerprint(type));
        string path = Path.Combine(folder, FormattableString.Invariant($"version-{current.Version}-{(uint)contracts:x8}.json"));
        if (!File.Exists(path))
        {
            _where = $"Sample {path}";
            await current.WriteAsync(path).ConfigureAwait(false);
        }
    }

    private async Task CheckSampleAsync(StoredSample sample, int version)
    {
        if (sample.Version > version)
        {
            throw Mistake($"It was written by StateMachineVersion {sample.Version}, and the version is now {version}. It must never fall.");
        }

        string file = _where;
        FinalizedForm? form = sample.Schema is null ? null : new(Codec.Finalized.Schema, Schema.Decode([.. sample.Schema]));
        Replica<TCommand, TResult> replayed = StartFor(sample, sample.Version);
        foreach ((int index, StoredSample.Step step) in sample.Steps.Index())
        {
            _where = $"{file}, command {index + 1}, {step.Text}";
            byte[] result = replayed.Apply(step.Command, index, sample.Version);

            // Results and reasons may be reworded. Without a snapshot, though, results are the only evidence of the state.
            bool wasRejected = ObjectCodec.IsRejection(step.Result);
            if (wasRejected != ObjectCodec.IsRejection(result) || (sample.Snapshot is null && !wasRejected))
            {
                Compare("The result", wasRejected ? step.Result : InCurrentTypes(step.Result), result, NotReplayed);
            }

            if (form is not null)
            {
                CompareEvents(AsReplayed(step.Events, form), AsReplayed(replayed.Events, form), NotReplayed);
            }
        }

        _where = $"{file}, snapshot";
        if (sample.Snapshot is null)
        {
            replayed.Move?.Invoke(sample.Version, version);
            return;
        }

        Replica<TCommand, TResult> loaded = StartFor(sample, 0);
        try
        {
            await loaded.LoadAsync(sample.Snapshot).ConfigureAwait(false);
        }
        catch (Exception e) when (loaded.Disk is not null && sample.Snapshot is [ValueFormat.Kind, ..])
        {
            throw new StateMachineCheckException($"{_where}: {NotMoved}", e);
        }

        await CompareAsync(loaded, replayed, NotReplayed).ConfigureAwait(false);
        await CompareAsync(Raised(loaded), Raised(replayed), loaded.Move is null ? NotReplayed : NotImportedAlike).ConfigureAwait(false);

        Replica<TCommand, TResult> Raised(Replica<TCommand, TResult> replica)
        {
            if (replica.Move is { } move)
            {
                return move(sample.Version, version);
            }

            replica.Raise(sample.Version, version);
            return replica;
        }
    }

    // A stream gives old commands no new types or members of events.
    private byte[]? AsReplayed(byte[]? events, FinalizedForm form) =>
        FinalizedEvents.Under(form, events ?? [], objects) is { } left ? left.Early ?? left.Events : null;

    private byte[] InCurrentTypes(byte[] result) => Codec.EncodeResult(objects.DecodeReply<TResult>(result));

    private async Task CompareAsync(Replica<TCommand, TResult> expected, Replica<TCommand, TResult> actual, string cause)
    {
        ulong? digest = expected.Digest;
        if (digest != actual.Digest)
        {
            if (expected.Disk is not null)
            {
                throw Mistake($"{cause} The data in the store differs.");
            }

            byte[]? one = await expected.SaveAsync().ConfigureAwait(false), other = await actual.SaveAsync().ConfigureAwait(false);
            throw Mistake($"{cause} The state {ValueFormat.Contrast(one, other)}.");
        }

        ulong hash = expected.Machine.StateHash();
        if (hash != actual.Machine.StateHash())
        {
            throw Mistake($"{cause} StateHash() differs.");
        }

        // Queries come between batches. The class in memory of a move need not know them.
        foreach (byte[] query in actual is { Disk.IsInBatch: true } or { Move: not null }
            ? []
            : queries.Select(objects.EncodeQuery))
        {
            byte[] answer = expected.Answer(query);
            if (digest != expected.Digest || hash != expected.Machine.StateHash())
            {
                throw Mistake($"The query {ObjectCodec.Describe(query)} changed the state. Mark a cache with [NonSerialized].");
            }

            Compare($"The answer to {ObjectCodec.Describe(query)}", answer, actual.Answer(query), cause);
        }
    }

    private void CompareEvents(byte[]? expectedJoined, byte[]? actualJoined, string cause)
    {
        byte[][] expected = [.. EmittedEvents.Split(expectedJoined ?? [])], actual = [.. EmittedEvents.Split(actualJoined ?? [])];
        if (expected.Length != actual.Length)
        {
            throw Mistake($"{cause} It emits {actual.Length} events, not {expected.Length}.");
        }

        foreach ((byte[] one, byte[] other) in expected.Zip(actual))
        {
            Compare("An event", one, other, cause);
        }
    }

    private void Compare(string what, byte[] expected, byte[] actual, string cause)
    {
        if (!EncodedValues.AreEqual(expected, actual))
        {
            throw Mistake($"{cause} {what} is {EncodedValues.Show(actual)}, not {EncodedValues.Show(expected)}.");
        }
    }

    private StateMachineCheckException Mistake(string what) => new($"{_where}: {what}");
}
