using RaftActors.Features.Machines;
using RaftActors.Features.Readers;
using RaftActors.Internal.TypedMachines;

namespace RaftActors.Internal.StateMachine;

/// <summary>What the node knows about its state machine, which lives in another actor.</summary>
internal sealed class MachineView
{
    public MachineTraits Traits { get; private set; } = new();

    /// <summary>Only its thread-safe members may be used; null for a byte state machine.</summary>
    public ITypedMachine? Typed { get; private set; }

    /// <summary>As the state machine's actor has last reported them.</summary>
    public ReaderState Readers { get; set; } = ReaderState.Empty;

    public void Learn(StateMachineReady ready) => (Traits, Typed) = (ready.Traits, ready.Typed);
}
