namespace RaftActors.Hosting.Dashboard;

/// <summary>What the page says about a node as a whole. It shows these names as words.</summary>
internal enum NodeState
{
    /// <summary>It has not answered yet, and no leader knows about it.</summary>
    Unknown,

    Up,

    Down,

    /// <summary>It runs, but gives the page no status, for example because it has another secret.</summary>
    RunsWithoutAnswering,

    /// <summary>It answers, but takes no part because it has lost its data.</summary>
    LostData,

    /// <summary>It answers, but takes no part because its disk is old or damaged, or a forced recovery has left it out.</summary>
    UnusableData,

    /// <summary>It answers, but has a history that the cluster does not follow, or it is not known which history is right.</summary>
    SeparateHistory,
}
