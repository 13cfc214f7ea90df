using System.Collections.Immutable;
using System.Text.Json;
using RaftActors.Administration;

namespace RaftActors;

// Forced recovery: ask everybody first, then force it on the most up-to-date survivor.
public sealed partial class RaftAdmin
{
    /// <summary>Asks the survivors of a stream how up to date their logs are. Changes nothing.</summary>
    /// <param name="survivors">Every member that is to remain in the stream, with its address.</param>
    /// <param name="systemName">The name of the nodes' ActorSystem, when an address does not say.</param>
    /// <param name="stream">The stream.</param>
    /// <param name="timeout">How long to wait for each answer.</param>
    /// <param name="cancellationToken">Cancels the operation.</param>
    public async Task<RecoveryPlan> PlanRecoveryAsync(
        IReadOnlyDictionary<NodeId, string> survivors, string systemName, StreamId stream, TimeSpan timeout, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(survivors);
        List<SurvivorReport> reports = [];
        List<NodeId> silent = [];
        HashSet<NodeId> members = [];
        HashSet<NodeId> voters = [];
        HashSet<NodeId> notApplying = [];
        NodeId leader = NodeId.None;
        Task<JsonElement?>[] asked =
            [.. survivors.Select(s => ReportAsync(s.Key, s.Value, systemName, stream, timeout, cancellationToken))];
        foreach ((NodeId id, Task<JsonElement?> answer) in survivors.Keys.Zip(asked))
        {
            if (await answer.ConfigureAwait(false) is not { } status)
            {
                silent.Add(id);
                continue;
            }

            reports.Add(new SurvivorReport(
                id,
                new EntryId(new Term(Long(status, "last_term")), new LogIndex(Long(status, "last_index"))),
                Long(status, "commit_term") == 0 ? EntryId.Zero : new EntryId(new Term(Long(status, "commit_term")), new LogIndex(Long(status, "commit"))))
            {
                IsOlderRelease = !NodeRelease.ReadsGaps(status),
            });
            if (HasHealth(status, StreamHealth.NeedsUpgrade, StreamHealth.Diverged, StreamHealth.CatchingUp))
            {
                // Its log counts against a shorter one, but the stream could not be served from it.
                notApplying.Add(id);
            }

            JsonElement membership = status.GetProperty("membership");
            foreach (string kind in (string[])["voters", "outgoing", "learners", "loggers"])
            {
                members.UnionWith(membership.GetProperty(kind).EnumerateArray().Select(e => new NodeId(e.GetUInt32())));
            }

            voters.UnionWith(membership.GetProperty("voters").EnumerateArray().Select(e => new NodeId(e.GetUInt32())));
            voters.ExceptWith(membership.GetProperty("loggers").EnumerateArray().Select(e => new NodeId(e.GetUInt32())));
            NodeId heard = new((uint)Long(status, "leader"));
            leader = heard.IsNone ? leader : heard;
        }

        voters.ExceptWith(notApplying);

        // Anyone who knows most to be committed first: a longer log beside it may hold what was never committed.
        NodeId mostUpToDate = reports.Where(r => voters.Contains(r.Id)).OrderByDescending(r => r.Last.Term).ThenByDescending(r => r.Last.Index).Select(r => r.Id).FirstOrDefault();
        return new RecoveryPlan(stream, [.. survivors.Keys.Order()], [.. reports.OrderBy(r => r.Id)], [.. silent.Order()], mostUpToDate, [.. members.Except(survivors.Keys).Order()], leader);
    }

    /// <summary>
    /// Forces a recovery on the most up-to-date survivor; see <see cref="RaftStream.ForceRecoveryAsync"/>. Acknowledged writes may be lost
    /// permanently. All survivors are asked first. One that does not answer is included anyway, and is stopped if it returns with more of
    /// the log.
    /// </summary>
    /// <param name="survivors">Every member that is to remain in the stream, with its address.</param>
    /// <param name="systemName">The name of the nodes' ActorSystem, when an address does not say.</param>
    /// <param name="stream">The stream.</param>
    /// <param name="timeout">How long to wait for each answer.</param>
    /// <param name="on">The survivor to force it on; null for the most up-to-date one that answers.</param>
    /// <param name="acceptShorterLog">True to proceed although another survivor has a more up-to-date log or a higher commit index.</param>
    /// <param name="cancellationToken">Cancels the operation.</param>
    /// <exception cref="NodeUnreachableException">Nobody answered, or the node does not accept such requests.</exception>
    public async Task<RecoveryAnswer> RecoverAsync(
        IReadOnlyDictionary<NodeId, string> survivors,
        string systemName,
        StreamId stream,
        TimeSpan timeout,
        NodeId? on = null,
        bool acceptShorterLog = false,
        CancellationToken cancellationToken = default)
    {
        RecoveryPlan plan = await PlanRecoveryAsync(survivors, systemName, stream, timeout, cancellationToken).ConfigureAwait(false);
        NodeId target = on ?? plan.Furthest;
        if (!survivors.TryGetValue(target, out string? address))
        {
            throw new NodeUnreachableException(
                "No voter among the survivors answered and can serve: there is no member to force the recovery on.");
        }

        // An older target takes reports only in the older form.
        bool isOlder = plan.Reports.Any(r => r.IsOlderRelease);
        SurvivorReport[] others = [.. plan.Reports.Where(r => r.Id != target).Select(r => r with { IsOlderRelease = isOlder })];
        string how = acceptShorterLog ? "shorter" : "strict";
        string verb = $"{AdminCommands.Recover} {stream} {RecoveryWords.Write(plan.Survivors)} {RecoveryWords.Write(others)} {how}";

        // The members may have moved since the log named their addresses: they are where they answered.
        JsonElement? status = await ReportAsync(target, address, systemName, stream, timeout, cancellationToken).ConfigureAwait(false);
        verb = status is { } known && !NodeRelease.TakesRecoveryAddresses(known) ? verb : $"{verb} {RecoveryWords.Write(survivors)}";
        string line = await AskOnceAsync(
            address, systemName, $"{verb} {AdminCommands.LossAccepted}", timeout, cancellationToken).ConfigureAwait(false);
        using OperatorAnswerReader answer = new(line);
        return answer.Recovery();
    }

    private static long Long(JsonElement status, string name) => status.GetProperty(name).GetInt64();

    private static bool HasHealth(JsonElement status, params StreamHealth[] any) =>
        any.Select(StreamStatusJson.WordFor).Contains(status.GetProperty("health").GetString(), StringComparer.Ordinal);

    private async Task<JsonElement?> ReportAsync(
        NodeId id, string address, string systemName, StreamId stream, TimeSpan timeout, CancellationToken cancellationToken)
    {
        try
        {
            foreach (string line in await GetStatusAsync(address, systemName, timeout, cancellationToken).ConfigureAwait(false))
            {
                using JsonDocument parsed = JsonDocument.Parse(line);
                JsonElement status = parsed.RootElement;
                bool isIt = Long(status, "stream_id") == stream.Value && Long(status, "node_id") == id.Value;
                if (isIt && !HasHealth(status, StreamHealth.Starting, StreamHealth.Stopped, StreamHealth.Failed, StreamHealth.Removed))
                {
                    return status.Clone();
                }
            }
        }
        catch (NodeUnreachableException)
        {
            // It counts as silent.
        }

        return null;
    }
}
