using RaftActors.Internal.Diagnostics;
using RaftActors.Internal.Host.Restores;
using RaftActors.Internal.Members;

namespace RaftActors.Internal.Operations.Nodes;

/// <summary>Adds what concerns the node as a whole to the reports of its declared streams. The diagnosis needs that.</summary>
internal static class NodeReports
{
    public static MemberReport Of(StreamStatus status, RaftStreams streams)
    {
        NodeEnvironment node = streams.Environment;
        MemberReport report = MemberReport.Of(status);
        if (node.Catalogs.OwnerOf(status.Stream) is not null)
        {
            return report;
        }

        MigrationHolds holds = MigrationHolds.Of(streams.ActorSystem);
        string[] undone = [.. holds.In(status.Stream).Select(static held => held.Name).OfType<string>()];
        return report with
        {
            Addresses = status.Membership.Members.Concat(status.Membership.Outgoing).Concat(status.Membership.Recovery?.Excluded ?? [])
                .DistinctBy(member => member.Id).ToDictionary(member => member.Id.Value, member => member.Address),
            AbsentStreams = node.Absent.Names is [_, ..] absent ? absent : null,
            StartWait = node.Absent.Wait,
            BackupAgeSeconds = (long?)node.Resources.Backups?.Invoke().Age.TotalSeconds,
            BackedUpIndex = status.BackedUpIndex,
            UndoneMigrations = undone is [] ? null : undone,
            HeldMigration = holds.FindHeld(streams) is { } migration ? migration.Name ?? $"to version {migration.Version}" : null,
            RewoundFrom = node.Resources.RewoundFrom,
        };
    }
}
