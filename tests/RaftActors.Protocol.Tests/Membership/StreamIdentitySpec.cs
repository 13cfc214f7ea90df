using RaftActors.Protocol.Tests.Driver;
using Xunit;
using static RaftActors.Protocol.Tests.Driver.CoreDriver;

namespace RaftActors.Protocol.Tests.Membership;

/// <summary>
/// Two clusters that use the same ids and addresses must never mix: every stream has an identity, and members of another one are not heard.
/// </summary>
[Trait("Tier", "Quick")]
public sealed class StreamIdentitySpec
{
    private static readonly StreamIdentity Ours = new(0xA11CE);
    private static readonly StreamIdentity Theirs = new(0xB0B);

    [Fact]
    public void First_leader_must_give_the_stream_an_identity_that_counts_once_it_is_committed()
    {
        CoreDriver leader = Leading(Options(Voters(1, 2, 3)));
        StreamIdentity given = Assert.Single(leader.Journal.OfType<EntriesAppended>()).Batch.Identity;
        Assert.True(given.IsGiven);
        Assert.Equal(StreamIdentity.None, leader.Core.Identity);

        leader.Acknowledge(2, 1);
        Assert.Equal(given, leader.Core.Identity);
        Assert.Equal(given, Assert.Single(leader.Effects.OfType<Effect.StreamIdentified>()).Identity);
        Assert.Equal(given, Assert.IsType<TermState>(leader.Journal[^1]).Identity);

        // Another start with the same seed gives the same one, another seed another one.
        Assert.Equal(given, Leading(Options(Voters(1, 2, 3))).Journal.OfType<EntriesAppended>().Single().Batch.Identity);
        CoreDriver other = Leading(Options(Voters(1, 2, 3)) with { RandomSeed = 8 });
        Assert.NotEqual(given, other.Journal.OfType<EntriesAppended>().Single().Batch.Identity);
    }

    [Fact]
    public void Next_leader_must_keep_the_identity_that_stands_in_its_log()
    {
        RaftEvent[] journal = [new TermState(new Term(1), Node(2)), new EntriesAppended(NoOp(1, 1, Ours))];
        CoreDriver leader = Leading(Options(Voters(1, 2, 3)), journal);
        leader.Acknowledge(2, 2);
        Assert.Equal(Ours, leader.Core.Identity);
    }

    [Fact]
    public void Identity_that_was_not_committed_must_give_way_to_that_of_the_next_leader()
    {
        CoreDriver member = Start(Options(Voters(1, 2, 3)), new TermState(new Term(1), Node(3)), new EntriesAppended(NoOp(1, 1, Theirs)));
        member.Receive(2, Append(2, EntryId.Zero, 1, 5, NoOp(2, 1, Ours)));
        member.Confirm();
        Assert.Equal(Ours, member.Core.Identity);
    }

    [Fact]
    public void Identity_must_hold_after_a_restart_when_nothing_is_known_to_be_committed()
    {
        TermState known = new(new Term(1), Node(3)) { Identity = Ours };
        CoreDriver member = Start(Options(Voters(1, 2, 3)), known, new EntriesAppended(NoOp(1, 1, Ours)));
        Assert.Equal(Ours, member.Core.Identity);
        Assert.Equal(LogIndex.Zero, member.Core.CommitIndex);
        MustNotFollow(member, 2);
    }

    [Fact]
    public void Leader_of_another_stream_must_not_be_followed_whatever_its_term_and_that_is_said_once()
    {
        CoreDriver member = Start(Options(Voters(1, 2, 3)), new TermState(new Term(1), Node(3)) { Identity = Ours });
        Effect.StrangerRefused refused = Assert.Single(Say(member, 2, Heartbeat(9, EntryId.Zero), Theirs).OfType<Effect.StrangerRefused>());
        Assert.Equal((Node(2), Ours, Theirs), (refused.From, refused.Own, refused.Met));
        Assert.Single(member.Sent<Introduction>());

        MustNotFollow(member, 2);
        Assert.Empty(Say(member, 2, new RequestVote(new Term(9), Id(8, 8), PreVote: false), Theirs));
        Assert.Equal(new Term(1), member.Core.Term);
    }

    [Fact]
    public void Leader_must_not_count_a_member_of_another_stream()
    {
        TermState known = new(new Term(1), Node(3)) { Identity = Ours };
        CoreDriver leader = Leading(Options(Voters(1, 2, 3)), known, new EntriesAppended(NoOp(1, 1, Ours)));
        Say(leader, 2, new AppendEntriesReply(leader.Core.Term, leader.LastTokenTo(2), true, new LogIndex(2), default), Theirs);
        Assert.Equal(LogIndex.Zero, leader.Core.CommitIndex);
        Say(leader, 2, new AppendEntriesReply(leader.Core.Term, leader.LastTokenTo(2), true, new LogIndex(2), default), Ours);
        Assert.Equal(new LogIndex(2), leader.Core.CommitIndex);
    }

    [Fact]
    public void New_member_of_a_new_stream_must_not_follow_the_leader_that_had_its_address_before()
    {
        // Members 3, 4 and 5 are to form a stream; the machine of member 3 was one of members 1, 2 and 3.
        CoreDriver member = Start(Options(Voters(3, 4, 5), self: 3));
        Assert.Single(Say(member, 1, Heartbeat(9, EntryId.Zero), Theirs).OfType<Effect.StrangerRefused>());
        MustNotFollow(member, 1);

        Say(member, 4, new Introduction(new Term(1), 0, Asks: false, []), Ours);
        Assert.Equal(Ours, member.Core.Identity);

        // Anyone who leads the same stream by now is followed, known or not.
        Say(member, 6, Heartbeat(2, EntryId.Zero), Ours);
        Assert.Equal(Node(6), member.Core.Leader);
    }

    [Fact]
    public void Joining_member_must_hear_whoever_takes_it_in()
    {
        CoreDriver member = Start(Options(StreamMembership.Empty, self: 3));
        Say(member, 1, Heartbeat(9, EntryId.Zero), Ours);
        Assert.Equal(Node(1), member.Core.Leader);
    }

    [Fact]
    public void Stream_without_an_identity_must_get_one_when_every_member_has_answered()
    {
        CoreDriver leader = Leading(Options(Voters(1, 2, 3)), History(1, 1));
        Answer(2, StreamIdentity.None);
        Assert.Equal(new LogIndex(3), leader.Core.CommitIndex);
        Assert.Equal(new LogIndex(3), leader.Core.LastEntry.Index);

        Answer(3, StreamIdentity.None);
        StreamIdentity given = Assert.IsType<EntriesAppended>(leader.Journal[^1]).Batch.Identity;
        Assert.True(given.IsGiven);
        leader.Confirm();
        Answer(2, StreamIdentity.None);
        Assert.Equal(given, leader.Core.Identity);
        Assert.Equal(new LogIndex(4), leader.Core.LastEntry.Index);

        void Answer(uint from, StreamIdentity identity)
        {
            AppendEntriesReply reply = new(leader.Core.Term, leader.LastTokenTo(from), true, leader.Core.LastEntry.Index);
            Say(leader, from, reply, identity);
        }
    }

    /// <summary>Who is behind may not know this leader, and would not believe an identity that only it names.</summary>
    [Fact]
    public void Stream_must_get_no_identity_before_every_member_has_the_present_membership()
    {
        CoreDriver leader = Leading(Options(Voters(1, 2, 3)), History(1, 1));
        Answer(2, upTo: 3);
        leader.Step(new RaftInput.ChangeMembership(1, new MembershipChange.ChangeKind(Node(3), MemberKind.Voter, Priority: 5)));
        leader.Confirm();
        Assert.Equal(new LogIndex(4), leader.Core.MembershipIndex);
        Answer(2, upTo: 4);
        Answer(3, upTo: 3);
        Assert.Equal(new LogIndex(4), leader.Core.LastEntry.Index);

        Answer(3, upTo: 4);
        Assert.True(Assert.IsType<EntriesAppended>(leader.Journal[^1]).Batch.Identity.IsGiven);

        void Answer(uint from, long upTo)
        {
            AppendEntriesReply reply = new(leader.Core.Term, leader.LastTokenTo(from), true, new LogIndex(upTo));
            Say(leader, from, reply, StreamIdentity.None);
        }
    }

    [Fact]
    public void Member_of_a_release_without_identities_must_not_be_followed()
    {
        RaftOptions options = Options(Voters(1, 2, 3));
        RaftCore member = new(options, Acquaintance.Settled(options));
        member.Step(TimeSpan.Zero, new RaftInput.Start());

        member.Step(TimeSpan.Zero, new RaftInput.Received(Node(2), new Introduction(new Term(2), 0, Asks: true, [])) { Incarnation = 5 });
        member.Step(TimeSpan.Zero, new RaftInput.Received(Node(2), Heartbeat(2, EntryId.Zero)) { Incarnation = 5 });

        Assert.Equal((NodeId.None, Term.Zero), (member.Leader, member.Term));
    }

    [Fact]
    public void Compaction_must_repeat_the_identity()
    {
        TermState known = new(new Term(1), Node(1)) { Identity = Ours };
        EntriesAppended withoutIdentity = new(EntryBatch.Create(new Term(1), new LogIndex(1), [new(EntryKind.NoOp, default)]));
        CoreDriver member = Start(Options(Voters(1)), known, withoutIdentity);
        member.Confirm();
        member.Confirm();
        member.Step(new RaftInput.Applied(member.Core.CommitIndex));
        member.Step(new RaftInput.SnapshotTaken(member.Core.DescribeSnapshot(member.Core.AppliedIndex)!));
        LogCompacted compacted = Assert.IsType<LogCompacted>(member.Journal[^1]);
        Assert.Equal((Ours, Ours), (compacted.State.Identity, compacted.Snapshot.Membership.Identity));
        Assert.True(MembershipCodec.TryDecode(MembershipCodec.Encode(compacted.Snapshot.Membership), out StreamMembership? read));
        Assert.Equal(Ours, read.Identity);
        Assert.Equal(Ours, Start(Options(Voters(1)), [withoutIdentity, .. member.Journal.Where(e => e is not TermState)]).Core.Identity);
    }

    private static CoreDriver Start(RaftOptions options, params RaftEvent[] journal) =>
        Introducing(options, [.. journal, .. Acquaintance.Settled(options)]);

    private static CoreDriver Leading(RaftOptions options, params RaftEvent[] journal)
    {
        CoreDriver leader = Start(options, journal);
        leader.BecomeLeader();
        leader.Confirm();
        return leader;
    }

    private static EntryBatch NoOp(long term, long index, StreamIdentity identity) =>
        EntryBatch.Create(new Term(term), new LogIndex(index), [new ProposedEntry(EntryKind.NoOp, BitConverter.GetBytes(identity.Value))]);

    private static IReadOnlyList<Effect> Say(CoreDriver member, uint from, PeerMessage message, StreamIdentity identity) =>
        member.Step(new RaftInput.Received(Node(from), message) { Identity = identity });

    private static void MustNotFollow(CoreDriver member, uint from)
    {
        Say(member, from, Heartbeat(9, EntryId.Zero), Theirs);
        Assert.Equal(NodeId.None, member.Core.Leader);
        Assert.NotEqual(new Term(9), member.Core.Term);
    }
}
