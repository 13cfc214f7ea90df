namespace RaftActors.Features.Versions;

/// <summary>What a node knows to be finalized, from all of its streams.</summary>
internal interface IKnownBuilds
{
    /// <summary>The latest decision that any stream is known to have committed.</summary>
    Finalization Latest { get; }

    /// <summary>What a catalog's stream has committed for its tenants; null if it has no record.</summary>
    FinalizedBuild? OfTenants(string? catalog);

    /// <summary>What the other streams that run this build of a state machine here have finalized; null if there are none.</summary>
    FinalizedBuild? OfSiblings(long key);
}
