using RaftActors.Internal.Diagnostics.Crashes;

namespace RaftActors.Internal.Members.FsmCaller;

/// <summary>Takes the place of a call to the state machine in which the process has died too often.</summary>
internal sealed class CallHeldException(CallMark mark, bool maySkip) : RaftActorsException(
    $"the process has died repeatedly while {Describe(mark)}, so this member holds that call back. Deploy a fix{RemedyFor(mark, maySkip)}. "
    + "If it was killed from outside or lacked memory, restart it gracefully to try once more")
{
    /// <summary>It is an entry that this member is not known to have applied.</summary>
    public bool MaySkip => maySkip;

    public static string Describe(CallMark mark) => mark.Kind switch
    {
        WatchedCall.Migration => $"running {nameof(IStateMachine.OnVersionRaised)} for version {mark.Suspect.Index}",
        WatchedCall.Hash => "hashing the state",
        WatchedCall.Save or WatchedCall.Write => "saving a snapshot",
        WatchedCall.Load => $"loading the snapshot of index {mark.Suspect.Index}",
        _ => $"applying entry {mark.Suspect.Index}",
    };

    private static string RemedyFor(CallMark mark, bool maySkip) =>
        maySkip ? $", or run 'raftactors skip' with --index {mark.Suspect.Index}"
        : mark.Kind is WatchedCall.Command or WatchedCall.Replay ? " or roll back: the entry was applied before, so it cannot be skipped"
        : string.Empty;
}
