namespace RaftActors.Internal.Diagnostics.Advice;

/// <summary>Says what the <see cref="Faults"/> of a member mean for its disk, and has the words that several messages share.</summary>
internal static class MemberFaults
{
    /// <summary>Follows the name of a migration that waits for an operator.</summary>
    public const string Undone = "which a restore has undone";

    /// <summary>Ends the reason of a member that cannot tell by itself what is right. The others may be worse off.</summary>
    public const string SeeStatus = "Keep its data, and follow 'raftactors status'";

    /// <summary>The one fault of a disk for which the other members may be to blame.</summary>
    public const string Contradicts = "has a log that contradicts the leader's";

    /// <summary>What a member without a leader says if other nodes have backed up more than it has. Its disk may be fine.</summary>
    public const string BehindBackups = "waits for a leader that has the entries which the backups have";

    /// <summary>Why the member cannot take part with this disk, in words that follow its name; null if it can.</summary>
    public static string? OfDisk(MemberReport member) => member switch
    {
        { LostJournal: true, LastIndex: 0 } => "has lost its data",
        { LostJournal: true } => "runs on a disk that has been replaced",
        _ when member.Has(Faults.Fenced) => "was left out of a forced recovery",
        _ when member.Has(Faults.OldDisk) => "runs on an old copy of its disk",
        _ when member.Has(Faults.ContradictsLeader) => Contradicts,
        _ when member.Has(Faults.NoSnapshot) => "has no usable snapshot",
        _ when member.Has(Faults.DamagedLog) => "has a damaged log",
        _ => null,
    };
}
