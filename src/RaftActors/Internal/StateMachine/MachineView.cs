using RaftActors.Features.Machines;
using RaftActors.Internal.TypedMachines;

namespace RaftActors.Internal.StateMachine;

/// <summary>What the node knows about its state machine, which lives in another actor.</summary>
internal sealed class MachineView
{
    public MachineTraits Traits { get; private set; } = new();

    /// <summary>Only its thread-safe members may be used; null for a byte state machine.</summary>
    public ITypedMachine? Typed { get; private set; }

    public void Learn(StateMachineReady ready) => (Traits, Typed) = (ready.Traits, ready.Typed);
}
