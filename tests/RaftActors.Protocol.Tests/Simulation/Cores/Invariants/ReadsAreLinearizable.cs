namespace RaftActors.Protocol.Tests.Simulation;

/// <summary>A read sees everything that was committed anywhere before it was asked for (thesis section 6.4).</summary>
internal sealed class ReadsAreLinearizable(CoreCluster cluster) : IClusterInvariant
{
    private readonly Dictionary<long, ClientRead> _reads = [];
    private int _known;
    private long _firstOfGeneration;

    /// <inheritdoc/>
    public void OnRecovery(MemberImage survivor) => _firstOfGeneration = cluster.Reads.Count == 0 ? 0 : cluster.Reads[^1].Ticket + 1;

    /// <inheritdoc/>
    public void OnEffect(MemberImage member, Effect effect)
    {
        if (effect is not Effect.ReadReady ready)
        {
            return;
        }

        List<ClientRead> reads = cluster.Reads;
        for (; _known < reads.Count; _known++)
        {
            _reads.Add(reads[_known].Ticket, reads[_known]);
        }

        ClientRead read = _reads[ready.Ticket];
        if (ready.Index < read.MustSee && read.Ticket >= _firstOfGeneration)
        {
            throw new InvariantBrokenException($"read {ready.Ticket} at member {member.Id} may read at {ready.Index}; index {read.MustSee} was committed before it was asked");
        }

        // The history learns of a commit at the end of the step.
        if (ready.Index > LogIndex.Max(cluster.History.HighestIndex, member.Core!.CommitIndex))
        {
            throw new InvariantBrokenException($"read {ready.Ticket} at member {member.Id} is to wait for {ready.Index}, which nobody has committed");
        }
    }
}
