using RaftActors.Internal.Diagnostics;

namespace RaftActors.Internal.Operations.Requests;

/// <summary>Chooses the survivor on which a recovery is forced, from the status of those that answer.</summary>
internal static class RecoveryPlanner
{
    public static RecoveryPlan Plan(StreamId stream, NodeId[] survivors, IEnumerable<MemberReport> answers)
    {
        MemberReport[] running = [.. answers.Where(TakesPart)];
        HashSet<uint> voters = [];
        foreach (MemberReport member in running)
        {
            voters.UnionWith(member.Membership.Voters ?? []);
            voters.ExceptWith(member.Membership.Loggers ?? []);
        }

        MemberReport? mostUpToDate = running.Where(r => voters.Contains(r.NodeId) && CanServe(r)).MaxBy(r => (r.LastTerm, r.LastIndex));
        return new RecoveryPlan(
            stream,
            [.. survivors],
            [.. running.Select(LogOf).OrderBy(r => r.Id)],
            [.. survivors.Except(running.Select(r => new NodeId(r.NodeId)))],
            new NodeId(mostUpToDate?.NodeId ?? 0),
            [.. running.SelectMany(r => r.Membership.All).Select(id => new NodeId(id)).Except(survivors).Order()],
            new NodeId(running.Select(r => r.Leader).LastOrDefault(leader => leader != 0)));
    }

    private static bool TakesPart(MemberReport member) =>
        member.KnownHealth is not (StreamHealth.Starting or StreamHealth.Stopped or StreamHealth.Failed or StreamHealth.Removed);

    // The log of a member that cannot serve still counts against a shorter one.
    private static bool CanServe(MemberReport member) =>
        member.KnownHealth is not (StreamHealth.NeedsUpgrade or StreamHealth.Diverged or StreamHealth.CatchingUp);

    private static SurvivorReport LogOf(MemberReport member) => new(
        new NodeId(member.NodeId),
        new EntryId(new Term(member.LastTerm), new LogIndex(member.LastIndex)),
        member.CommitTerm == 0 ? EntryId.Zero : new EntryId(new Term(member.CommitTerm), new LogIndex(member.Commit)));
}
