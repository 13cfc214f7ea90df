using Akka.Actor;
using RaftActors.Internal.Client.Requests;
using RaftActors.Internal.Client.Retries;

namespace RaftActors.Tests.Client.Retries;

/// <summary>Whom a client asks next, and how long it waits: a dead leader must not use up the time of a call.</summary>
[Trait("Tier", "Quick")]
public sealed class RetryEngineSpec
{
    private static readonly Address A = At("a"), B = At("b"), C = At("c"), Elsewhere = At("client");
    private static readonly ReadFailed Busy = new("busy", NodeId.None, CanRetry: true);
    private static readonly ReadFailed Refused = new("refused", NodeId.None, CanRetry: false);
    private static readonly ReadCompleted Read = new(default, new LogIndex(1));

    private RetryEngine _engine = EngineOf(Elsewhere, A, B, C);
    private TimeSpan _now;

    [Fact]
    public void Quick_refusals_must_not_lengthen_the_wait_for_the_next_member()
    {
        Submit(CallKind.Query);
        for (int i = 0; i < 5; i++)
        {
            Answer(Next(), Busy, TimeSpan.FromMilliseconds(30));
        }

        Assert.Equal(TimeSpan.FromSeconds(1), Next().Timeout);
    }

    [Fact]
    public void Attempts_that_run_out_of_time_must_get_twice_as_much_up_to_the_deadline()
    {
        Submit(CallKind.Query, seconds: 20);
        foreach (int seconds in (int[])[1, 2, 4, 8])
        {
            Attempt attempt = Next();
            Assert.Equal(TimeSpan.FromSeconds(seconds), attempt.Timeout);
            Answer(attempt, Busy, attempt.Timeout);
        }

        TimeSpan last = Next().Timeout;
        Assert.Equal(TimeSpan.FromSeconds(20), _now + last);
    }

    [Fact]
    public void Dead_addresses_must_not_lengthen_the_wait_unless_all_members_are_silent()
    {
        Submit(CallKind.Query);
        List<double> waits = [];
        foreach (ReadFailed? answer in (ReadFailed?[])[null, null, Busy, null, null, null, null, null])
        {
            Attempt attempt = Next();
            waits.Add(attempt.Timeout.TotalSeconds);
            Answer(attempt, answer, answer is null ? attempt.Timeout : TimeSpan.Zero);
        }

        Assert.Equal([1, 1, 1, 1, 1, 1, 2, 4], waits);
    }

    [Fact]
    public void Silent_leader_must_be_left_for_each_of_the_others_in_turn()
    {
        MemberRotation members = new([A, B, C], Elsewhere, 0);
        List<string?> asked = [];
        for (int i = 0; i < 4; i++)
        {
            members.Follow(A.ToString(), members.Choose(_now), _now);
            members.Leave(members.Choose(_now), _now);
            asked.Add(members.Choose(_now).Host);
        }

        Assert.Equal(["b", "b", "c", "c"], asked.Order());
    }

    [Fact]
    public void Leader_at_an_address_that_was_not_configured_must_take_its_turn_later()
    {
        MemberRotation members = new([A], Elsewhere, 0);
        members.Follow("moved:1", A, _now);
        members.Record(members.Choose(_now), hasAnswered: true);
        List<string?> asked = [];
        for (int i = 0; i < 2; i++)
        {
            members.Leave(members.Choose(_now), _now);
            asked.Add(members.Choose(_now).Host);
        }

        Assert.Equal(["a", "moved"], asked);
    }

    [Fact]
    public void Only_member_must_be_asked_again()
    {
        MemberRotation members = new([A], Elsewhere, 0);
        members.Leave(A, _now);
        Assert.Equal(A, members.Choose(_now));
    }

    [Fact]
    public void Local_member_must_be_asked_first_and_again_some_time_after_it_has_failed()
    {
        _engine = EngineOf(B, A, B, C);
        Submit(CallKind.IdempotentCommand);
        Attempt local = Next();
        Assert.Equal((B, true), (local.Member, local.Forward));
        Answer(local, new ProposalRefused(RefusalCode.Stopping, "stopping"));

        Attempt remote = Next();
        Assert.Equal((A, false, TimeSpan.Zero), (remote.Member, remote.Forward, _now));
        Answer(remote, new ProposalCommitted(new LogIndex(1), new Term(1), default), TimeSpan.FromSeconds(11));
        Submit(CallKind.Query);
        Assert.Equal(B, Next().Member);
    }

    [Fact]
    public void Local_member_must_be_asked_again_as_soon_as_it_knows_a_new_leader()
    {
        _engine = EngineOf(B, A, B, C);
        Submit(CallKind.Query);
        Submit(CallKind.Query);
        (Attempt during, Attempt late) = (Next(), Next());
        Answer(during, Busy, TimeSpan.FromSeconds(1));
        Attempt remote = Next();
        Assert.Equal(A, remote.Member);
        Answer(remote, Read);

        _engine.OnLocalLeaderChanged(replaced: null, _now);
        Answer(late, Busy);
        Attempt again = Next();
        Assert.Equal(B, again.Member);

        Answer(again, Busy);
        Assert.NotEqual(B, Next().Member);
    }

    [Fact]
    public void Calls_that_wait_on_a_replaced_leader_must_return_to_the_local_member_unless_they_run_there()
    {
        _engine = EngineOf(B, A, B, C);
        Submit(CallKind.Query);
        Answer(Next(), Busy, TimeSpan.FromSeconds(1));
        Attempt running = Next();
        running.Notices = 1;
        Submit(CallKind.IdempotentCommand);
        Attempt waiting = Next();
        Assert.Equal((A, A), (running.Member, waiting.Member));

        _engine.OnLocalLeaderChanged(replaced: C, _now);
        _engine.OnTime(_now = _engine.WakeAt);
        Assert.Empty(_engine.Attempts);
        _engine.OnLocalLeaderChanged(replaced: A, _now);
        _engine.OnTime(_now = _engine.WakeAt);

        Attempt again = Assert.Single(_engine.Attempts);
        Assert.Equal((waiting.Call, B), (again.Call, again.Member));
        Assert.True(again.Call.IsUncertain, "The former leader may have put the write into its log.");
    }

    [Fact]
    public void Replaced_leader_that_answers_at_once_must_leave_no_doubt_about_a_write()
    {
        _engine = EngineOf(B, A, B, C);
        Submit(CallKind.IdempotentCommand);
        Answer(Next(), new ProposalRefused(RefusalCode.Stopping, "stopping"));
        Attempt remote = Next();

        _engine.OnLocalLeaderChanged(replaced: remote.Member, _now);
        _engine.OnTime(_now += TimeSpan.FromMilliseconds(50));
        Answer(remote, new NotLeader(new NodeId(3), C.ToString()));

        Assert.Same(remote.Call, Next().Call);
        Assert.False(remote.Call.IsUncertain);
    }

    [Theory]
    [InlineData("abc")]
    [InlineData("acb")]
    [InlineData("bac")]
    [InlineData("bca")]
    [InlineData("cab")]
    public void Call_that_leaves_the_local_member_after_an_election_must_not_turn_to_the_replaced_leader(string order)
    {
        _engine = EngineOf(B, [.. order.Select(host => At($"{host}"))]);
        _engine.OnLocalLeaderChanged(replaced: A, _now);
        Submit(CallKind.Query);

        Answer(Next(), Busy, TimeSpan.FromSeconds(1));

        Assert.Equal(C, Next().Member);
    }

    [Fact]
    public void Owner_must_look_for_a_new_leader_only_while_an_attempt_is_on_another_member()
    {
        _engine = EngineOf(B, A, B, C);
        Submit(CallKind.Query);
        Assert.Equal(TimeSpan.MaxValue, _engine.WakeAt);
        Answer(Next(), Busy, TimeSpan.FromSeconds(1));
        Attempt remote = Next();
        TimeSpan end = _now + (2 * remote.Timeout);

        while (_now < end)
        {
            Assert.InRange(_engine.WakeAt - _now, TimeSpan.FromMilliseconds(1), TimeSpan.FromMilliseconds(100));
            _engine.OnTime(_now = _engine.WakeAt);
        }

        Answer(remote, Read);
        _engine.OnTime(_now = _engine.WakeAt);
        Assert.Equal(TimeSpan.MaxValue, _engine.WakeAt);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Member_that_is_known_to_be_gone_must_not_be_waited_for(bool isDisconnected)
    {
        Submit(CallKind.Query);
        Assert.Equal(A, Next().Member);
        if (isDisconnected)
        {
            _engine.OnUnreachable(A, _now);
        }
        else
        {
            _engine.OnMembersChanged([B, C], _now);
        }

        Assert.NotEqual(A, Next().Member);
        Assert.Equal(TimeSpan.Zero, _now);
    }

    [Fact]
    public void Leader_whose_address_is_still_blocked_must_be_reached_through_a_follower()
    {
        _engine = new(new(), new MemberRotation([A, B, C], Elsewhere, 0) { BlockedFor = TimeSpan.FromSeconds(5) });
        NotLeader aLeads = new(new NodeId(1), A.ToString());
        _engine.OnUnreachable(A, _now);
        Submit(CallKind.IdempotentCommand);
        Answer(Next(), aLeads, TimeSpan.FromSeconds(2));

        Attempt forwarded = Next();
        Assert.Equal((B, true), (forwarded.Member, forwarded.Forward));
        Answer(forwarded, new ProposalCommitted(new LogIndex(1), new Term(1), default), TimeSpan.FromSeconds(3));
        Submit(CallKind.IdempotentCommand);
        Attempt later = Next();
        Assert.False(later.Forward);
        Answer(later, aLeads);
        Assert.Equal(A, Next().Member);
    }

    [Fact]
    public void Blocked_addresses_must_lose_their_turn_to_the_member_that_can_be_reached_first()
    {
        MemberRotation members = new([A, B, C], Elsewhere, 0) { BlockedFor = TimeSpan.FromSeconds(5) };
        members.Lose(C, TimeSpan.Zero);
        members.Lose(B, TimeSpan.FromSeconds(1));

        members.Leave(A, _now = TimeSpan.FromSeconds(2));
        Assert.Equal(A, members.Choose(_now));

        members.Lose(A, _now);
        Assert.Equal(C, members.Choose(_now));
    }

    [Fact]
    public void Query_that_two_members_refuse_must_be_answered_by_the_third()
    {
        Submit(CallKind.Query);
        Answer(Next(), Refused);
        Answer(Next(), Refused);
        Answer(Next(), Read);
        Assert.Same(Read, Assert.Single(_engine.Outcomes).Answer);
    }

    [Fact]
    public void Query_that_one_member_refuses_must_wait_for_the_others()
    {
        Submit(CallKind.Query);
        Answer(Next(), Refused);
        for (int i = 0; i < 6; i++)
        {
            Attempt attempt = Next();
            Assert.NotEqual(A, attempt.Member);
            Answer(attempt, i < 5 ? Busy : Read);
        }

        Assert.Same(Read, Assert.Single(_engine.Outcomes).Answer);
    }

    [Fact]
    public void Query_that_throws_everywhere_must_fail_without_waiting_for_a_dead_member_twice()
    {
        Submit(CallKind.Query);
        Answer(Next(), Refused);
        Answer(Next(), null);
        Answer(Next(), Refused);
        Assert.Same(Refused, Assert.Single(_engine.Outcomes).Answer);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Late_result_of_a_query_must_count(bool isBackingOff)
    {
        Submit(CallKind.Query);
        Attempt silent = Next();
        Answer(silent, null, silent.Timeout);
        Attempt next = Next();
        if (isBackingOff)
        {
            Answer(next, Busy);
        }

        Answer(silent, Read);
        Answer(next, Read with { AppliedIndex = new(2) });
        _engine.OnTime(_now + TimeSpan.FromSeconds(1));

        Assert.Same(Read, Assert.Single(_engine.Outcomes).Answer);
        Assert.Empty(_engine.Attempts);
    }

    [Fact]
    public void Running_query_must_stay_with_a_replica_that_moves_and_not_be_repeated_just_before_its_deadline()
    {
        Submit(CallKind.Query);
        Attempt running = Next();
        running.Notices++;

        _engine.OnMembersChanged([B, C], _now);
        Answer(running, Busy, running.RunTimeout - TimeSpan.FromMilliseconds(30));

        Assert.Same(Busy, Assert.Single(_engine.Outcomes).Answer);
        Assert.Empty(_engine.Attempts);
    }

    private static Address At(string host) => new("akka.tcp", "shop", host, 1);

    [Fact]
    public void The_late_result_of_an_earlier_attempt_must_end_a_write()
    {
        ProposalCommitted committed = new(new LogIndex(7), new Term(1), new byte[2000]);
        Submit(CallKind.IdempotentCommand);
        Attempt first = Next();
        Answer(first, null, first.Timeout);
        Attempt second = Next();

        Answer(first, committed);
        Answer(second, new ProposalRefused(RefusalCode.SessionResultForgotten, "too large"));

        Assert.Same(committed, Assert.Single(_engine.Outcomes).Answer);
    }

    [Fact]
    public void A_local_member_that_waits_for_a_frozen_leader_must_be_asked_again()
    {
        _engine = EngineOf(A, A, B, C);
        Submit(CallKind.IdempotentCommand);
        Attempt first = Next();

        Answer(first, ProposalState.Unanswered, first.Timeout);

        Assert.Equal(A, Next().Member);
    }

    [Theory]
    [InlineData(false, "Not applied: the leader, node 2, has not answered in time")]
    [InlineData(true, "Refused: entry 7 is held")]
    public void Command_that_times_out_after_a_hint_to_the_leader_must_name_the_cause(bool hasLeaderFailed, string message)
    {
        Submit(CallKind.Command, seconds: 1);
        if (hasLeaderFailed)
        {
            Answer(Next(), new ProposalRefused(RefusalCode.StateMachineFailed, "entry 7 is held"));
        }

        Answer(Next(), new NotLeader(new NodeId(2), B.ToString()));
        Answer(Next(), null, TimeSpan.FromSeconds(1));
        _engine.OnTime(_now);

        ProposalFailedException failure = new((ProposalAnswer)_engine.Outcomes.Single(o => o.Call.Kind == CallKind.Command).Answer);
        Assert.StartsWith(message, failure.Message, StringComparison.Ordinal);
    }

    private static RetryEngine EngineOf(Address self, params Address[] members) => new(new(), new MemberRotation(members, self, 0));

    private void Submit(CallKind kind, int seconds = 100) =>
        _engine.Submit(new RetryableCall(kind) { Deadline = _now + TimeSpan.FromSeconds(seconds) }, _now);

    private Attempt Next()
    {
        if (_engine.Attempts.Count == 0)
        {
            _engine.OnTime(_now = _engine.WakeAt);
        }

        return _engine.Attempts.Dequeue();
    }

    private void Answer(Attempt attempt, object? answer, TimeSpan after = default) => _engine.OnAnswer(attempt, answer, _now += after);
}
