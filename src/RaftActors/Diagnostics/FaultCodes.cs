using System.Text.Json;

namespace RaftActors.Internal.Diagnostics;

/// <summary>Writes and reads the <see cref="Faults"/> of a member's report.</summary>
internal static class FaultCodes
{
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
}
