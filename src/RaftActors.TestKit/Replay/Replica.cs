using RaftActors.Features.Timers;
using RaftActors.Features.Versions;
using RaftActors.Internal.Client.Codecs;
using RaftActors.Internal.Members.FsmCaller.Typed;

namespace RaftActors.TestKit.Replay;

/// <summary>One instance of the state machine under test. Everything enters and leaves it as bytes, as in a stream.</summary>
internal sealed class Replica<TCommand, TResult>(IStateMachine<TCommand, TResult> machine, MachineCodec codec, ReplicaStore? disk)
    where TCommand : notnull
{
    // Stored samples depend on this time.
    private static readonly DateTimeOffset Start = new(2000, 1, 1, 0, 0, 0, TimeSpan.Zero);

    public IStateMachine<TCommand, TResult> Machine => machine;

    /// <summary>Null for a state in memory.</summary>
    public ReplicaStore? Disk => disk;

    /// <summary>What <c>Save</c> returns; null for any other kind of state.</summary>
    public object? Saved => disk is null && machine is IObjectSnapshots state and not IStreamedSnapshots ? state.SaveObject() : null;

    public ulong? Digest =>
        disk?.Store.Digest ?? (machine is IObjectSnapshots state and not IStreamedSnapshots ? codec.Digest(state.SaveObject) : null);

    /// <summary>What the latest command has emitted, joined; null for nothing.</summary>
    public byte[]? Events { get; private set; }

    /// <summary>For the class in memory of an <see cref="IMovedFrom{TInMemory}"/>: imports it, and returns the one on disk.</summary>
    public Func<int, int, Replica<TCommand, TResult>>? Move { get; init; }

    /// <param name="from">The version so far.</param>
    /// <param name="to">The new one.</param>
    /// <param name="migrate">Replaces the state machine's <c>OnVersionRaised</c>.</param>
    /// <param name="entry">The log entry that raises the version of a new stream, which has no time yet; null without a log.</param>
    /// <param name="seed">That entry's seed for random numbers.</param>
    public void Raise(int from, int to, Action<int, int>? migrate = null, EntryId? entry = null, UInt128 seed = default)
    {
        if (to > from)
        {
            disk?.EnsureBatch();
            VersionRaise raise = new(entry ?? new EntryId(new Term(1), LogIndex.Zero), seed) { Format = LogRules.CurrentFormat };
            disk?.Store.BeginVersionRaise(raise, entry is null ? Start.UtcTicks : 0);
            (migrate ?? machine.OnVersionRaised)(from, to);
            disk?.Store.EndCommand(keepChanges: true);
            disk?.Commit();
        }
    }

    /// <summary>Without a caller, the reply may be empty.</summary>
    public byte[] Apply(byte[] command, int step, int version, bool hasCaller = true, bool endsBatch = true)
    {
        // Timers are checked when they are scheduled, but never fire.
        ApplyContext context = new(new TimerTable(), codec, Handlers.IsTimed(machine.GetType()), disk?.Store);
        EntryId id = new(new Term(1), new LogIndex(step + 1));
        disk?.EnsureBatch();
        byte[] reply = Reply(() => context.Apply(machine, command, id, version, hasCaller, Start.AddSeconds(step).UtcTicks));
        if (context.UnreachableEvent is { } unreachable)
        {
            throw new InvalidOperationException(unreachable);
        }

        Events = context.Events?.Events;
        if (endsBatch)
        {
            disk?.Commit();
        }

        return reply;
    }

    public byte[] Answer(byte[] query) => Reply(() => codec.EncodeAnswer(machine.Query(codec.DecodeQuery(query))));

    public async Task<byte[]?> SaveAsync()
    {
        if (disk is not null)
        {
            return await disk.ExportAsync().ConfigureAwait(false);
        }

        if (machine is not IStreamedSnapshots streamed)
        {
            return machine is IObjectSnapshots state ? codec.EncodeState(state.SaveObject()) : null;
        }

        using MemoryStream snapshot = new();
        await streamed.SaveSnapshotAsync(snapshot, CancellationToken.None).ConfigureAwait(false);
        return snapshot.ToArray();
    }

    public async Task LoadAsync(byte[] snapshot)
    {
        if (disk is not null)
        {
            await disk.ImportAsync(snapshot).ConfigureAwait(false);
            return;
        }

        if (machine is IStreamedSnapshots streamed)
        {
            using MemoryStream source = new(snapshot, writable: false);
            await streamed.LoadSnapshotAsync(source, CancellationToken.None).ConfigureAwait(false);
            return;
        }

        (machine as IObjectSnapshots ?? throw new NotSupportedException("The state machine no longer loads snapshots."))
            .LoadObject(codec.DecodeState(snapshot));
    }

    public void Stop()
    {
        using (disk)
        {
            machine.OnShutdown();
        }
    }

    private static byte[] Reply(Func<byte[]> call)
    {
        try
        {
            byte[] reply = call();
            ObjectCodec.ThrowIfFailure(reply);
            return reply;
        }
        catch (CommandRejectedException e)
        {
            return ObjectCodec.EncodeRejection(e.Message);
        }
    }
}
