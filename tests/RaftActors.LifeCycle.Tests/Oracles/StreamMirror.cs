using RaftActors.LifeCycle.Tests.Model;
using RaftActors.TestKit.Invariants;

namespace RaftActors.LifeCycle.Tests.Oracles;

/// <summary>The image of one stream's members at which the protocol's invariants look. A broken one is a rule of that name.</summary>
internal sealed class StreamMirror(string name)
{
    private readonly ClusterImage _cores = CreateImage();
    private (Generation Generation, LogIndex Index) _highestCommit;

    public string Name => name;

    /// <summary>The watcher of each member's latest start.</summary>
    public Dictionary<NodeId, MemberWatcher> Members { get; } = [];

    public bool IsRunning => Members.Values.Any(member => member.IsRunning);

    public LogIndex Committed => _cores.History.HighestIndex;

    /// <summary>The end of the log that a restore has written. What happened to its sessions before that is not known.</summary>
    public LogIndex Inherited { get; set; }

    /// <summary>Counts the inputs of all members, and so orders them.</summary>
    public long Inputs { get; set; }

    /// <summary>The members whose entries a leader has replaced.</summary>
    public HashSet<NodeId> Truncated { get; } = [];

    /// <summary>The membership of the member that was the first to reach the highest commit index.</summary>
    public StreamMembership? Membership { get; private set; }

    /// <summary>What precedes a restore counts as committed.</summary>
    public bool IsCommitted(EntryId entry) =>
        entry.Index <= Inherited || (entry.Index <= Committed && _cores.History.TermAt(entry.Index) == entry.Term);

    public MemberImage ImageOf(NodeId member) => _cores[member.Value];

    /// <summary>What members of an earlier generation do is not part of the stream's history.</summary>
    public bool Counts(RaftCore core) => core.Generation == _cores.Generation;

    /// <summary>Remembers the membership, because a member that restarts no longer knows what it had committed.</summary>
    public void RecordCommitOf(RaftCore core)
    {
        if ((core.Generation, core.CommitIndex).CompareTo(_highestCommit) > 0)
        {
            _highestCommit = (core.Generation, core.CommitIndex);
            Membership = core.Membership;
        }
    }

    public void Check<T>(T what, Action<ClusterImage, T> tell)
    {
        try
        {
            tell(_cores, what);
        }
        catch (InvariantBrokenException e)
        {
            throw new ViolationException(e.Invariant, $"{name}: {e.Message}");
        }
    }

    private static ClusterImage CreateImage()
    {
        // The runtime's own entries, such as those of timers, pass the limits that BuffersAreBounded knows.
        ClusterImage image = new();
        image.Invariants.AddRange(CoreInvariants.Create(image.History, largestBatch: 0).Where(each => each is not BuffersAreBounded));
        return image;
    }
}
