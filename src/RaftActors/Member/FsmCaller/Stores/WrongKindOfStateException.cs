using System.Collections.Immutable;
using RaftActors.Internal.Values;

namespace RaftActors.Internal.Members.FsmCaller.Stores;

/// <summary>The stream's state is in memory and the state machine's on disk, or the reverse. The member pauses.</summary>
internal sealed class WrongKindOfStateException(bool isMachineOnDisk) : RaftActorsException(isMachineOnDisk ? NeedsMove : NeedsDisk)
{
    public const string NeedsMove = "its data is of a state in memory, and this state machine keeps its state on disk. To move the state, "
        + "keep the previous class, and implement IMovedFrom<PreviousClass> in the new one. Nothing was changed, so you can also roll back";

    private const string NeedsDisk = "its data is of a state on disk, and this state machine keeps its state in memory. "
        + "A state cannot move back into memory: deploy a state machine that keeps it on disk";

    /// <summary>True if no state on disk has such a build. It has a version, and no type of snapshot.</summary>
    public static bool IsBuildInMemory(int version, ImmutableArray<byte> schema) =>
        Schema.Decode(schema) is { } recorded && (version == 0 || recorded.State != Schema.NoState);
}
