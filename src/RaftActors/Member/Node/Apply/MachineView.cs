using RaftActors.Features.Machines;
using RaftActors.Internal.Members.FsmCaller;
using RaftActors.Internal.Members.FsmCaller.Deployments;
using RaftActors.Internal.Members.FsmCaller.Typed;

namespace RaftActors.Internal.Members.Node.Apply;

/// <summary>What the node knows about its state machine, which lives in another actor.</summary>
internal sealed class MachineView
{
    public MachineTraits Traits { get; private set; } = new();

    /// <summary>Only its thread-safe members may be used; null for a byte state machine.</summary>
    public ITypedMachine? Typed { get; private set; }

    /// <summary>That of the registered class, also while a state that will move to disk is still in memory.</summary>
    public FinalizedCodec? Codec { get; private set; }

    public void Learn(StateMachineReady ready) => (Traits, Typed, Codec) = (ready.Traits, ready.Typed, ready.Typed?.Finalized);
}
