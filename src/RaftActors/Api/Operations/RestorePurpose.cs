namespace RaftActors;

/// <summary>What a restored cluster is for. It is stored with the data, and never changes. See docs/operations/backup.md.</summary>
public enum RestorePurpose
{
    /// <summary>It takes the place of the cluster that was backed up, and runs everything.</summary>
    Production,

    /// <summary>It tests the restore. It writes no backups, and runs no jobs unless <c>Raft:RestoreAs</c> allows them.</summary>
    Rehearsal,
}
