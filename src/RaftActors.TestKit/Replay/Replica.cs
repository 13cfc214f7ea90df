using RaftActors.Features.Timers;
using RaftActors.Internal.Codecs;
using RaftActors.Internal.TypedMachines;
using RaftActors.Internal.Values;

namespace RaftActors.TestKit.Replay;

/// <summary>One instance of the state machine under test. Everything enters and leaves it as bytes, as in a stream.</summary>
internal sealed class Replica<TCommand, TResult>(IStateMachine<TCommand, TResult> machine, MachineCodec codec)
    where TCommand : notnull
{
    public IStateMachine<TCommand, TResult> Machine => machine;

    public ulong? Digest => machine is IObjectSnapshots state and not IStreamedSnapshots ? codec.Digest(state.SaveObject) : null;

    public void Raise(int from, int to)
    {
        if (to > from)
        {
            machine.OnVersionRaised(from, to);
        }
    }

    /// <summary>Without a caller, the reply may be empty.</summary>
    public byte[] Apply(byte[] command, int step, int version, bool hasCaller = true) => Reply(() =>
    {
        // Stored samples depend on these times. Timers are checked when they are scheduled, but never fire.
        long time = new DateTimeOffset(2000, 1, 1, 0, 0, 0, TimeSpan.Zero).AddSeconds(step).UtcTicks;
        return new ApplyContext(new TimerTable(), codec, Handlers.IsTimed(machine.GetType()))
            .Apply(machine, command, new EntryId(new Term(1), new LogIndex(step + 1)), version, hasCaller, time);
    });

    public byte[] Answer(byte[] query) => Reply(() => codec.EncodeAnswer(machine.Query(codec.DecodeQuery(query)), [ValueFormat.Kind]));

    public async Task<byte[]?> SaveAsync()
    {
        if (machine is not IStreamedSnapshots streamed)
        {
            return machine is IObjectSnapshots state ? codec.EncodeState(state.SaveObject(), exact: true) : null;
        }

        using MemoryStream snapshot = new();
        await streamed.SaveSnapshotAsync(snapshot, CancellationToken.None).ConfigureAwait(false);
        return snapshot.ToArray();
    }

    public async Task LoadAsync(byte[] snapshot)
    {
        if (machine is IStreamedSnapshots streamed)
        {
            using MemoryStream source = new(snapshot, writable: false);
            await streamed.LoadSnapshotAsync(source, CancellationToken.None).ConfigureAwait(false);
            return;
        }

        (machine as IObjectSnapshots ?? throw new NotSupportedException("The state machine no longer loads snapshots."))
            .LoadObject(codec.DecodeState(snapshot));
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
