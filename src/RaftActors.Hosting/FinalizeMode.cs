namespace RaftActors.Hosting;

/// <summary>When a deployment is finalized, after which the previous build can no longer take over.</summary>
public enum FinalizeMode
{
    /// <summary>As soon as every node serves with the new build.</summary>
    Automatic = 0,

    /// <summary>When an operator runs <c>raftactors finalize</c>, so that a rollback is possible after the last node too.</summary>
    Manual = 1,
}
