using System.Globalization;
using System.Text.RegularExpressions;

namespace RaftActors.Internal.Diagnostics.Advice;

/// <summary>
/// Recognizes the faults that need an operator in a member's report. It goes by the wording of the reasons, which earlier releases share,
/// so that a cluster is understood during an upgrade too. <c>DiagnosisSpec</c> holds those wordings.
/// </summary>
internal static partial class MemberFaults
{
    /// <summary>Follows the name of a migration that waits for an operator.</summary>
    public const string Undone = "which a restore has undone";

    /// <summary>Ends the reason of a member that cannot tell by itself what is right. The others may be worse off.</summary>
    public const string SeeStatus = "Keep its data, and follow 'raftactors status'";

    /// <summary>The one fault of a disk for which the other members may be to blame.</summary>
    public const string Contradicts = "has a log that contradicts the leader's";

    /// <summary>What a member on an old copy of its disk says about itself, if the backups have shown that to it.</summary>
    public const string UntilCaughtUp = "neither votes nor serves until a leader has sent it those entries";

    /// <summary>What a member without a leader says if other nodes have backed up more than it has. Its disk may be fine.</summary>
    public const string BehindBackups = "waits for a leader that has the entries which the backups have";

    private static readonly (string Wording, string Fault)[] Disks =
    [
        ("this member is fenced", "was left out of a forced recovery"),
        ("restored from an old copy of its disk", "runs on an old copy of its disk"),
        ("on an old copy of its disk, or on that of another cluster", Contradicts),
        ("no snapshot that covers what is missing can be used", "has no usable snapshot"),
        ("is damaged at sequence number", "has a damaged log"),
        ("The journal is damaged", "has a damaged log"),
    ];

    /// <summary>Why the member cannot take part with this disk, in words that follow its name; null if it can.</summary>
    public static string? OfDisk(MemberReport member) =>
        member.LostJournal ? member.LastIndex == 0 ? "has lost its data" : "runs on a disk that has been replaced"
        : member.KnownHealth == StreamHealth.Failed ? Array.Find(Disks, known => Says(member, known.Wording)).Fault
        : null;

    /// <summary>It is empty, and founds no stream because there are backups.</summary>
    public static bool AwaitsRestore(MemberReport member) => member.LastIndex == 0 && Says(member, "holds backups");

    /// <summary>It is empty, and founds no stream because its host has a record of earlier data.</summary>
    public static bool HasHadData(MemberReport member) => member.LastIndex == 0 && Says(member, "has had data in");

    /// <summary>It runs on an old copy of its disk, and needs only a leader to catch up.</summary>
    public static bool AwaitsEntries(MemberReport member) => Says(member, UntilCaughtUp);

    /// <summary>It lacks entries that the backups have, whether or not it ever had them.</summary>
    public static bool IsBehindBackups(MemberReport member) => AwaitsEntries(member) || Says(member, BehindBackups);

    /// <summary>It is empty, and waits because a file to import differs from another founder's, or from the stream.</summary>
    public static bool HasOtherFile(MemberReport member) =>
        member.LastIndex == 0 && (Says(member, "have different files to import") || Says(member, "was not founded with the file"));

    /// <summary>Its cluster replaces an empty disk by itself.</summary>
    public static bool AwaitsHealing(MemberReport member) => Says(member, "A leader heals it");

    /// <summary>The entry at which its state machine has stopped or hangs; null if there is none.</summary>
    public static long? StoppedAt(MemberReport member) =>
        !member.IsReady && Entry().Match($"{member.Failure} {member.HealthReason}") is { Success: true } found
            ? long.Parse(found.Groups[1].ValueSpan, CultureInfo.InvariantCulture)
            : null;

    /// <summary>What it says about a migration that waits for an operator; null if none does.</summary>
    public static string? HeldMigration(MemberReport member) =>
        Migration().Match($"{member.HealthReason} {member.FinalizationWaitsFor}") is { Success: true } held ? held.Groups[1].Value : null;

    private static bool Says(MemberReport member, string wording) =>
        $"{member.Failure} {member.HealthReason}".Contains(wording, StringComparison.Ordinal);

    [GeneratedRegex("applying (?:the entries|entry) ([0-9]{1,18})", RegexOptions.None, Timeout.Infinite)]
    private static partial Regex Entry();

    [GeneratedRegex($"would repeat (?:the|its) (migration [^,]*), {Undone}", RegexOptions.None, Timeout.Infinite)]
    private static partial Regex Migration();
}
