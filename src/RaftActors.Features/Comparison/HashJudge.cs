namespace RaftActors.Features.Comparison;

/// <summary>Decides what the state hashes of one index prove.</summary>
/// <remarks>
/// Equal hashes always count as agreement. Different hashes count only if they are comparable, because a deployment may
/// change how the hash is computed, or the shape of the state.
/// </remarks>
internal static class HashJudge
{
    /// <summary>The verdict on a member that has reported; null when the hashes prove nothing about it.</summary>
    /// <param name="member">The member.</param>
    /// <param name="reports">The hashes so far.</param>
    /// <param name="voters">All voters that have a state, whether they have reported or not.</param>
    /// <param name="isFinal">No more reports are expected.</param>
    public static Agreement? Judge(NodeId member, IReadOnlyDictionary<NodeId, HashReport> reports, NodeId[] voters, bool isFinal)
    {
        HashReport own = reports[member];
        IGrouping<ulong, HashReport>? majority = voters.Where(reports.ContainsKey).Select(id => reports[id]).Where(r => !r.IsInDoubt)
            .GroupBy(r => r.Hash).FirstOrDefault(g => g.Count() * 2 > voters.Length);
        bool isDisputed = majority is null && isFinal && IsDisputed(member, reports, voters);

        // Once a member's replay is known to give other results, different outcomes no longer show that the states differ.
        if (isDisputed && (!own.IsOfOutcomes || !reports.Values.Any(r => r.IsInDoubt)))
        {
            return Agreement.Disputed;
        }

        if (own.IsOfOutcomes && majority?.Key != own.Hash && (isFinal || majority is not null)
            && reports.Values.Any(r => r.HasCodeOf(own) && r.Contradicts(own)))
        {
            return Agreement.NotRepeatable;
        }

        if (majority is not null)
        {
            return majority.Key == own.Hash ? Agreement.Agrees : majority.Any(own.Contradicts) ? Agreement.Diverged : null;
        }

        return isDisputed ? Agreement.Disputed : null;
    }

    /// <summary>
    /// A dispute stops writes, so only voters that serve can draw another member into one. A learner that differs, or a member that has
    /// stopped serving, must not stop the stream while some voter is down.
    /// </summary>
    private static bool IsDisputed(NodeId member, IReadOnlyDictionary<NodeId, HashReport> reports, NodeId[] voters)
    {
        bool isServing = !reports[member].Yields;
        HashReport[] counted =
        [
            .. from report in reports
               where report.Key == member || voters.Contains(report.Key)
               where !report.Value.IsInDoubt && !(isServing && report.Value.Yields)
               select report.Value,
        ];
        return counted.Any(one => counted.Any(one.Contradicts));
    }
}
