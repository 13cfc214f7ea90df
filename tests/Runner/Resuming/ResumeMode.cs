namespace RaftActors.Runner.Resuming;

/// <summary>Which results of earlier runs a run accepts.</summary>
internal enum ResumeMode
{
    Off,

    /// <summary>Those of the same commit with the same uncommitted changes.</summary>
    SameSources,

    /// <summary>All. The report says how many are of other sources.</summary>
    AnyCommit,
}
