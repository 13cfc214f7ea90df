namespace RaftActors.Internal.Diagnostics;

/// <summary>
/// The codes with which a member tells the diagnosis what is wrong with it. A status has their names in kebab case, so a name must never
/// change; the numbers are not sent. To add one, report it in <c>MemberHealth</c>, and give <c>ClusterDiagnosis</c> a rule for it.
/// A problem whose reason already says all that an operator needs takes no code.
/// </summary>
[Flags]
internal enum Faults
{
    None = 0,

    /// <summary>The member has failed for a cause without a code of its own, such as a full disk. Its data is not in doubt.</summary>
    Other = 1 << 0,

    /// <summary>It has lost its journal after it joined.</summary>
    LostData = 1 << 1,

    /// <summary>It is empty, and its cluster replaces an empty disk by itself.</summary>
    AwaitsHealing = 1 << 2,

    /// <summary>A forced recovery has left it out.</summary>
    Fenced = 1 << 3,

    /// <summary>It lacks entries that it once had.</summary>
    OldDisk = 1 << 4,

    /// <summary>The backups have shown that its disk is old, and it needs only a leader to catch up.</summary>
    AwaitsEntries = 1 << 5,

    /// <summary>It has no leader, and lacks entries that the backups have, whether or not it ever had them.</summary>
    BehindBackups = 1 << 6,

    /// <summary>A leader has another entry where this member has a committed one. Either may be to blame.</summary>
    ContradictsLeader = 1 << 7,

    /// <summary>Its log is compacted, and no snapshot of the missing part can be used.</summary>
    NoSnapshot = 1 << 8,

    DamagedLog = 1 << 9,

    /// <summary>It is empty and has no leader, and its node has backups, or at least a folder for them.</summary>
    AwaitsRestore = 1 << 10,

    /// <summary>It is empty, and founds no stream because its host has signs of earlier data.</summary>
    HadData = 1 << 11,

    /// <summary>It is empty, and waits because a file to import differs from another founder's, or from the stream.</summary>
    OtherImportFile = 1 << 12,

    /// <summary>Its state machine has failed. The member still votes and stores the log.</summary>
    StateMachineFailed = 1 << 13,
}
