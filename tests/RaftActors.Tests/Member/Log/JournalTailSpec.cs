using Akka.Actor;
using RaftActors.Internal.Members;
using RaftActors.Internal.Members.Log;

namespace RaftActors.Tests.Members.Log;

/// <summary>What the write-ahead log can take from the streams of a node, and when it is told to.</summary>
[Trait("Tier", "Quick")]
public sealed class JournalTailSpec
{
    private readonly Inbox _journal = new();
    private readonly Inbox _node = new();
    private readonly WriteGroup _group;
    private JournalMark _mark;

    public JournalTailSpec() => _group = new WriteGroup(_journal);

    [Fact]
    public void Many_streams_must_cost_one_message_and_each_get_one_confirmation()
    {
        JournalTail[] tails = [.. Enumerable.Range(0, 10).Select(_ => Tail())];
        Array.ForEach([.. tails, .. tails], Add);

        Assert.Equal([_group], _journal.Messages);
        foreach (JournalTail tail in tails)
        {
            IWriteGroup.IWrite write = _group.Take()!;
            Assert.Equal((tail.Writer, 8, 2), (write.Writer, write.FirstSequenceNr, write.Events.Count));
            write.Written();
        }

        Assert.Null(_group.Take());
        Assert.Equal(10, _node.Messages.Count);
        Assert.Equal(new RaftInput.Durable(_mark), _node.Messages[^1]);
    }

    [Fact]
    public void A_stream_must_have_one_write_under_way_and_the_journal_miss_none()
    {
        JournalTail tail = Tail();
        Add(tail);
        IWriteGroup.IWrite first = _group.Take()!;
        Add(tail);
        Assert.Null(_group.Take());

        first.Written();
        Assert.Single(_journal.Messages);
        _group.Release();
        Assert.Equal(2, _journal.Messages.Count);
        IWriteGroup.IWrite second = _group.Take()!;
        Assert.Equal((9, 1), (second.FirstSequenceNr, second.Events.Count));

        second.Written();
        _group.Release();
        Assert.Equal(2, _journal.Messages.Count);
        Add(tail);
        Assert.Equal(3, _journal.Messages.Count);
    }

    [Theory]
    [InlineData(false, "the journal failed to write 'p' at sequence number 8: broken")]
    [InlineData(true, "the journal rejected a write of 'p' at sequence number 8: broken")]
    public void Nothing_must_be_written_behind_a_failure(bool isRejected, string reason)
    {
        JournalTail tail = Tail();
        Add(tail);
        IWriteGroup.IWrite write = _group.Take()!;
        Add(tail);

        write.Failed(new IOException("broken"), isRejected);
        Add(tail);

        Assert.Null(_group.Take());
        Assert.Equal(reason, Assert.IsType<JournalFailed>(Assert.Single(_node.Messages)).Reason);
    }

    [Fact]
    public void A_member_that_has_stopped_must_not_write_behind_the_recovery_of_its_successor()
    {
        (JournalTail writing, JournalTail waiting) = (Tail(), Tail());
        Add(writing);
        IWriteGroup.IWrite write = _group.Take()!;
        Add(writing);
        Add(waiting);

        writing.Close();
        waiting.Close();
        write.Written();

        Assert.Null(_group.Take());
        Assert.Empty(_node.Messages);
    }

    private JournalTail Tail() =>
        new("p", highest: 7, maxWriteBytes: 1000, new JournalIndex(), new(_node, ActorRefs.Nobody, _journal)) { Group = _group };

    private void Add(JournalTail tail) => tail.Add(new Effect.Persist(_mark = _mark.Next, new TermState(new Term(1), NodeId.None)));

    private sealed class Inbox : MinimalActorRef
    {
        public List<object> Messages { get; } = [];

        public override ActorPath Path { get; } = new RootActorPath(Address.AllSystems) / "inbox";

        public override IActorRefProvider Provider => throw new NotSupportedException();

        protected override void TellInternal(object message, IActorRef sender) => Messages.Add(message);
    }
}
