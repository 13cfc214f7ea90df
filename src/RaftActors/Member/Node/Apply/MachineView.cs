using RaftActors.Features.Machines;
using RaftActors.Internal.Members.FsmCaller;
using RaftActors.Internal.Members.FsmCaller.Deployments;
using RaftActors.Internal.Members.FsmCaller.Typed;

namespace RaftActors.Internal.Members.Node.Apply;

/// <summary>
/// What the node's actor knows about its state machine, which runs in another actor. Empty until that has reported that it is ready.
/// </summary>
internal sealed class MachineView
{
    /// <summary>The fixed properties of the state machine, such as its version, and whether it is typed.</summary>
    public MachineTraits Traits { get; private set; } = new();

    /// <summary>
    /// The adapter of a typed state machine; null for a byte state machine. The node may use only its thread-safe members.
    /// </summary>
    public ITypedMachine? Typed { get; private set; }

    /// <summary>
    /// Rewrites commands so that the finalized build, to which a deployment may still be rolled back, can read them; null for a byte state
    /// machine. It is the codec of the registered class, also while a state that will move to disk is still in memory.
    /// </summary>
    public FinalizedCodec? Codec { get; private set; }

    /// <summary>Copies the description of the state machine from its report that it is ready.</summary>
    public void Learn(StateMachineReady ready)
    {
        Traits = ready.Traits;
        Typed = ready.Typed;
        Codec = ready.Typed?.Finalized;
    }
}
