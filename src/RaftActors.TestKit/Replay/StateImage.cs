using RaftActors.Features.Tables;
using RaftActors.Features.Timers;
using RaftActors.Internal.Members.FsmCaller.Stores;
using RaftActors.Internal.Members.FsmCaller.Typed;
using RaftActors.Internal.Values;

namespace RaftActors.TestKit.Replay;

/// <summary>Everything by which two states are compared.</summary>
/// <param name="Digest">Of the store, or of what <c>Save</c> returns; null without either.</param>
/// <param name="Hash">The application's <c>StateHash</c>.</param>
/// <param name="Timers">The digest of the pending timers.</param>
/// <param name="Saved">What <c>Save</c> returns, encoded, to show a difference.</param>
internal sealed record StateImage(ulong? Digest, ulong Hash, ulong Timers, byte[]? Saved)
{
    public static StateImage Of<TCommand, TResult>(
        IStateMachine<TCommand, TResult> machine, MachineCodec codec, MemberStore? store, StreamTables tables)
        where TCommand : notnull
    {
        (ulong hash, ulong timers) = (machine.StateHash(), tables.Get<TimerTable>().Digest);
        return store is null && machine is IObjectSnapshots state and not IStreamedSnapshots
            ? new(codec.Digest(state.SaveObject), hash, timers, codec.EncodeState(state.SaveObject()))
            : new(store?.Digest, hash, timers, null);
    }

    /// <summary>Null if the states are equal.</summary>
    public string? DifferenceFrom(StateImage expected) =>
        Digest != expected.Digest ? (Saved is null ? "the data in the store differs" : ValueFormat.Contrast(expected.Saved, Saved))
        : Hash != expected.Hash ? "StateHash() differs"
        : Timers != expected.Timers ? "the pending timers differ"
        : null;
}
