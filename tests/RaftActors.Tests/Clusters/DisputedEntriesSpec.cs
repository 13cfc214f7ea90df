using Akka.Actor;
using RaftActors.Internal.Wire;
using RaftActors.Remoting;
using RaftActors.Tests.Support;

namespace RaftActors.Tests.Clusters;

/// <summary>
/// Two of three members came back with old copies of their disks and have written other entries since. The third one, which has what was
/// committed, must not throw it away.
/// </summary>
public sealed class DisputedEntriesSpec
{
    private static readonly NodeId Self = new(1);

    private readonly StreamId _stream = TestConfig.NewStream();

    private InMemoryNetwork Network => InMemoryNetwork.Named($"net-{_stream}");

    [Fact]
    public async Task Member_must_stop_for_good_and_keep_its_log_when_a_leader_has_other_entries()
    {
        await using TestNode node = await TestNode.StartAsync(
            _stream,
            Self,
            [.. Enumerable.Range(1, 3).Select(i => new Member(new NodeId((uint)i), MemberKind.Voter, $"n{i}:1"))],
            TestConfig.InMemoryNetwork($"net-{_stream}", "n1:1"));
        IActorRef second = Join(node, "n2:1");
        IActorRef third = Join(node, "n3:1");

        // A new member hears nobody until its incarnation is on its disk, and these leaders say everything only once.
        await node.Until(s => s.Queues.JournalWrites == 0);
        Say(second, 2, Append(term: 1, commit: 3, "one", "two", "three"));
        await node.Until(s => s.AppliedIndex == new LogIndex(3));

        Task<string> told = Logged.FirstWith(node.System, "has failed and stays offline");
        Say(third, 3, Append(term: 7, commit: 0, "other"));
        StreamStatus failed = await node.Until(s => s.Health == StreamHealth.Failed);
        Assert.Contains("member 3, which leads term 7, has another entry", failed.FailureReason, StringComparison.Ordinal);
        Assert.Contains("has another entry", await told, StringComparison.Ordinal);

        // Whoever speaks now is not heard: a person has to decide.
        Say(second, 2, Append(term: 8, commit: 4, "one", "two", "three", "four"));
        Assert.IsType<ProposalRefused>(await node.Propose("five"));
        Assert.Equal(StreamHealth.Failed, (await node.Stream.GetStatusAsync()).Health);
        Assert.Equal(["one", "two", "three"], node.Machine.Applied);
    }

    private static AppendEntries Append(long term, long commit, params string[] texts)
    {
        ProposedEntry[] entries = [.. texts.Select(t => new ProposedEntry(EntryKind.Normal, System.Text.Encoding.UTF8.GetBytes(t)))];
        EntryBatch batch = EntryBatch.Create(new Term(term), new LogIndex(1), entries);
        return new AppendEntries(new Term(term), 1, EntryId.Zero, new LogIndex(commit), [batch]);
    }

    private IActorRef Join(TestNode node, string address) =>
        Network.Nodes[address] = node.System.ActorOf(Props.Create(() => new Listener()));

    private void Say(IActorRef member, uint id, AppendEntries append) =>
        Network.Nodes["n1:1"].Tell(new PeerFrame(PeerBody.Encode(append, _stream, new NodeId(id), Self).Bytes.ToArray()), member);

    /// <summary>Hears what the member says, and has no answer.</summary>
    private sealed class Listener : UntypedActor
    {
        protected override void OnReceive(object message)
        {
        }
    }
}
