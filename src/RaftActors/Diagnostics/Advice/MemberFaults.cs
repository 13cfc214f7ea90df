using System.Text.Json;
using RaftActors.Internal.Members.Snapshots;

namespace RaftActors.Internal.Diagnostics.Advice;

/// <summary>Writes and reads the <see cref="Faults"/> of a member's report, and says what they mean for its disk.</summary>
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

    private static readonly (Faults Fault, string Code)[] Codes =
    [
        .. Enum.GetValues<Faults>().Where(static fault => fault != Faults.None)
            .Select(static fault => (fault, JsonNamingPolicy.KebabCaseLower.ConvertName(fault.ToString()))),
    ];

    /// <summary>The codes for a report; null for none. A failed member always has one, unlike those of releases without codes.</summary>
    public static string[]? Write(Faults faults, StreamHealth health)
    {
        Faults sent = faults == Faults.None && health == StreamHealth.Failed ? Faults.Other : faults;
        return sent == Faults.None ? null : [.. Codes.Where(known => sent.HasFlag(known.Fault)).Select(static known => known.Code)];
    }

    /// <summary>The fault that an exception proves, if it has stopped a member or its state machine.</summary>
    public static Faults Of(Exception? cause) => cause switch
    {
        MemberFencedException => Faults.Fenced,
        CommittedEntryDisputedException => Faults.ContradictsLeader,
        NoUsableSnapshotException => Faults.NoSnapshot,
        _ => StorageTrouble.IsDamagedLog(cause) ? Faults.DamagedLog : Faults.None,
    };

    /// <summary>Whether the member reports at least one of these faults.</summary>
    public static bool Has(this MemberReport member, Faults faults) =>
        member.Faults is { } codes && Array.Exists(Codes, known => faults.HasFlag(known.Fault) && codes.Contains(known.Code));

    /// <summary>
    /// Whether the member's disk may be bad without this release being able to tell: it has failed and sends no code, as releases up to
    /// 0.7.0 do, or it sends a code of a later release.
    /// </summary>
    public static bool IsUnexplained(MemberReport member) => member.Faults is { } codes
        ? codes.Except(Codes.Select(static known => known.Code), StringComparer.Ordinal).Any()
        : member is { KnownHealth: StreamHealth.Failed, LostJournal: false };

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
