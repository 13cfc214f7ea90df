namespace RaftActors.Features.Machines;

/// <summary>Work that a feature has done beside the state machine. Results return as posted inputs.</summary>
internal abstract record MachineRequest
{
    public abstract void Run(AppliedState state);
}

/// <summary>The state must not be used any more.</summary>
internal sealed record StopMachine(StopCause Cause, string Reason) : MachineRequest
{
    public override void Run(AppliedState state) => state.Machine.Stop(Cause, Reason);
}
