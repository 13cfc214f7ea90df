using Akka.Event;
using RaftActors.Internal.Network.Frames;
using RaftActors.Remoting;
using RaftActors.Tests.Support;

namespace RaftActors.Tests.Members.Node;

/// <summary>
/// Two of three members came back with old copies of their disks and have written other entries since. The third one, which has what was
/// committed, must not throw it away.
/// </summary>
[Trait("Tier", "Quick")]
public sealed class DisputedEntriesSpec
{
    private static readonly NodeId Self = new(1);

    [Fact]
    public void Member_must_stop_for_good_and_keep_its_log_when_a_leader_has_other_entries()
    {
        using VirtualCluster cluster = new(system: "akka.loglevel = ERROR");

        // Only this spec speaks for the other two, and it breaks the protocol's invariants on purpose.
        cluster.Local.Mirror.Detach();
        cluster.Filter((_, _, _) => false);
        VirtualNode node = cluster[Self];

        // A new member hears nobody until its incarnation is on its disk, and these leaders say everything only once.
        node.Until(s => s.Queues.JournalWrites == 0);
        Say(node, 2, Append(term: 1, commit: 3, "one", "two", "three"));
        node.Until(s => s.AppliedIndex == new LogIndex(3));

        IEnumerable<string> errors = node.Subscribe<Error>().Select(error => $"{error.Message}");
        Say(node, 3, Append(term: 7, commit: 0, "other"));
        StreamStatus failed = node.Until(s => s.Health == StreamHealth.Failed);
        Assert.Contains("member 3, which leads term 7, has another entry", failed.FailureReason, StringComparison.Ordinal);
        string told = errors.First(line => line.Contains("has failed and stays offline", StringComparison.Ordinal));
        Assert.Contains("has another entry", told, StringComparison.Ordinal);

        // Whoever speaks now is not heard: a person has to decide.
        Say(node, 2, Append(term: 8, commit: 4, "one", "two", "three", "four"));
        Assert.IsType<ProposalRefused>(node.Propose("five"));
        Assert.Equal(StreamHealth.Failed, node.Status().Health);
        Assert.Equal(["one", "two", "three"], node.Machine.Applied);
    }

    private static AppendEntries Append(long term, long commit, params string[] texts)
    {
        ProposedEntry[] entries = [.. texts.Select(t => new ProposedEntry(EntryKind.Normal, System.Text.Encoding.UTF8.GetBytes(t)))];
        EntryBatch batch = EntryBatch.Create(new Term(term), new LogIndex(1), entries);
        return new AppendEntries(new Term(term), 1, EntryId.Zero, new LogIndex(commit), [batch]);
    }

    private static void Say(VirtualNode node, uint from, AppendEntries append)
    {
        NodeId sender = new(from);
        StreamMembership members = node.Status().Membership;
        Founding founding = new(sender, members, IsExact: true, Joins: false);
        Introduction introduction = new(Term.Zero, 0, Asks: false, []) { Membership = members, Founding = founding };
        FrameIdentity identity = new(0, Generation.First) { Stream = StreamIdentity.None };
        foreach (PeerMessage message in (PeerMessage[])[introduction, append])
        {
            node.Receive(sender, new PeerFrame(PeerBody.Encode(message, node.Stream.Id, sender, Self, identity).Bytes.ToArray()));
        }
    }
}
