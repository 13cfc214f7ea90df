namespace RaftActors.Protocol.Tests.Simulation;

/// <summary>
/// After a run has healed, its members have the same generation, state and sessions, and a voter leads them (thesis section 4.2.2).
/// </summary>
internal sealed class MembersAgreeInTheEnd(CoreCluster cluster, SessionsAreExactlyOnce sessions) : IRunInvariant
{
    /// <inheritdoc/>
    public void OnEnd()
    {
        SimulatedMember[] participants = [.. cluster.Participants];
        foreach (SimulatedMember member in participants)
        {
            Compare(participants[0], member);
        }

        foreach (SimulatedMember member in cluster.Members.Where(m => m.IsLeader && m.Core!.IsReady))
        {
            RaftCore core = member.Core!;
            if (core.Term == cluster.Leader!.Core!.Term && core.Membership.Find(member.Id) is not { Kind: MemberKind.Voter })
            {
                throw new InvariantBrokenException($"member {member.Id} leads, but is not a voter of {core.Membership}");
            }
        }
    }

    private void Compare(SimulatedMember first, SimulatedMember member)
    {
        if (member.Core!.Generation != cluster.Generation)
        {
            throw new InvariantBrokenException(
                $"member {member.Id} takes part in generation {member.Core.Generation}; the stream is at {cluster.Generation}");
        }

        if (!member.Applied.SequenceEqual(first.Applied))
        {
            throw new InvariantBrokenException(
                $"members {first.Id} and {member.Id} have applied different things ({first.Applied.Count} and {member.Applied.Count})");
        }

        if (!member.Sessions.Encode().AsSpan().SequenceEqual(first.Sessions.Encode()))
        {
            throw new InvariantBrokenException($"members {first.Id} and {member.Id} remember different things of sessions");
        }

        foreach ((EntryId id, ulong value) in sessions.Applied)
        {
            int at = cluster.History.PlaceOf(id.Index);
            if (at < member.Applied.Count && member.Applied[at] != value)
            {
                throw new InvariantBrokenException($"member {member.Id} does not have what session command {id} wrote");
            }
        }
    }
}
