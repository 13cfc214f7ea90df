namespace RaftActors.Protocol.Tests.Simulation;

/// <summary>
/// A read is answered within two election timeouts by the clock of the member that was asked, whatever happens, and every write is answered
/// too. A paused process answers when it resumes.
/// </summary>
internal sealed class EveryClientIsAnswered(CoreCluster cluster) : IRunInvariant
{
    private TimeSpan? _timeout;
    private int _oldest;

    /// <inheritdoc/>
    public void OnStepped(MemberImage member)
    {
        List<ClientRead> reads = cluster.Reads;
        while (_oldest < reads.Count && reads[_oldest].IsAnswered)
        {
            _oldest++;
        }

        _timeout ??= 2 * SimulationProfile.ElectionTimeoutMax / (1 - cluster.Profile.Drift);
        if (_oldest < reads.Count && reads[_oldest].Waited > _timeout)
        {
            throw new InvariantBrokenException($"read {reads[_oldest].Ticket} has waited since {reads[_oldest].At.TotalMilliseconds} ms");
        }
    }

    /// <inheritdoc/>
    public void OnEnd()
    {
        foreach (SimulatedMember member in cluster.Members)
        {
            if (member.Waiting > 0)
            {
                throw new InvariantBrokenException($"{member.Waiting} clients of member {member.Id} still wait");
            }
        }
    }
}
