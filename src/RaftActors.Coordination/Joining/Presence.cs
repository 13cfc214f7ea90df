namespace RaftActors.Coordination.Joining;

/// <summary>What a probe has found at another node.</summary>
internal enum Presence
{
    /// <summary>It has not answered.</summary>
    Unknown,

    /// <summary>It runs a build without Akka.Cluster or without leases, and is in no cluster.</summary>
    EarlierBuild,

    /// <summary>It has not joined any cluster yet.</summary>
    Waiting,

    /// <summary>It is a member of some cluster.</summary>
    Member,
}
