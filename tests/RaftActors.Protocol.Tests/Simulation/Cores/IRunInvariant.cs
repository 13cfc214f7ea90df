namespace RaftActors.Protocol.Tests.Simulation;

/// <summary>An invariant that also knows the simulated clients, and the end of the run.</summary>
internal interface IRunInvariant : IClusterInvariant
{
    /// <summary>A client was told that its entry is committed.</summary>
    void OnAcknowledged(SimulatedMember member, ClientWrite write)
    {
    }

    /// <summary>The run has healed and settled.</summary>
    void OnEnd()
    {
    }
}
