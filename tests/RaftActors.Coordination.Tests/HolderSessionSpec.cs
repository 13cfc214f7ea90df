using Akka.Coordination;
using RaftActors.Coordination.Holder;
using RaftActors.Coordination.Table;

namespace RaftActors.Coordination.Tests;

/// <summary>One holder and the table, with the time and every message in the test's hands.</summary>
[Trait("Tier", "Quick")]
public sealed class HolderSessionSpec
{
    private static readonly LeaseTimings Timings = new(TimeSpan.FromSeconds(20), TimeSpan.FromSeconds(2));

    private HolderSession _session = new("node", Timings);
    private LockTable _table = new();
    private TimeSpan _now;
    private long _writes;

    [Fact]
    public void Ten_thousand_locks_must_be_renewed_with_the_same_writes_as_one()
    {
        Hold("first");
        (int, int) one = RenewForAMinute();
        Claim[] claims = [.. Enumerable.Range(0, 9_999).Select(i => Ask($"shard-{i}"))];
        long before = _writes;
        Settle();

        Assert.Equal(10, _writes - before);
        Assert.Equal(one, RenewForAMinute());
        Assert.Equal(30, one.Item1);
        Assert.All(claims, claim => Assert.True(IsHeld(claim)));
    }

    [Fact]
    public void Long_names_must_be_split_into_requests_that_fit_a_frame()
    {
        Claim[] claims = [.. Enumerable.Range(0, 200).Select(i => Ask($"{i}".PadRight(LockLimits.NameBytes, 'x')))];
        while (_session.NextRequest(_now) is { } request)
        {
            Assert.InRange(LockFormat.Encode(request).Length, 1, 50_000);
            Deliver(request);
        }

        Assert.All(claims, claim => Assert.True(IsHeld(claim)));
    }

    [Fact]
    public void A_node_without_locks_must_write_nothing_and_acquire_again_after_its_session_expired()
    {
        _session.Release(Hold("a"), _now);
        Settle();
        Assert.Equal(TimeSpan.MaxValue, _session.WakeAt);

        _now += Timings.Timeout;
        _table.Apply((LockCommand.Expire)Assert.Single(_table.Overdue(_now)).Command);
        Hold("a");
        Assert.Empty(_session.TakeLosses());
    }

    [Fact]
    public void The_validity_must_count_from_sending_and_a_late_answer_must_not_revive_it()
    {
        Claim claim = Ask("a");
        LockCommand.Renew first = _session.NextRequest(_now)!;
        _now = TimeSpan.FromSeconds(5);
        Deliver(first);
        _now = Timings.Validity - TimeSpan.FromTicks(1);
        LockCommand.Renew late = _session.NextRequest(_now)!;
        Assert.True(IsHeld(claim));
        Assert.Equal(Timings.Validity, _session.WakeAt);

        _now = Timings.Validity;
        Deliver(late);

        Assert.False(IsHeld(claim));
        Assert.Equal([claim], Assert.Single(_session.TakeLosses()).Claims);

        // The margin belongs to the former holder, also against its own node.
        Assert.False(OutcomeOf(Settled(Ask("a"))));
    }

    [Fact]
    public void A_grant_that_arrives_with_little_validity_left_must_be_asked_for_again()
    {
        Claim claim = Ask("a", timeout: TimeSpan.FromMinutes(1));
        LockCommand.Renew request = _session.NextRequest(_now)!;
        _now += Timings.AnswerLimit;
        Deliver(request);
        Assert.False(claim.Outcome.Task.IsCompleted);

        _now = _session.WakeAt;
        Assert.True(OutcomeOf(Settled(claim)));
    }

    [Fact]
    public void A_release_during_an_acquisition_must_end_it_with_false_and_free_what_was_granted()
    {
        Hold("keeps the session alive");
        Claim claim = Ask("a");
        LockCommand.Renew request = _session.NextRequest(_now)!;
        Task<bool> released = _session.Release(claim, _now);
        Deliver(request);

        Assert.False(OutcomeOf(claim));
        Assert.False(released.IsCompleted);
        Settle();
        Assert.True(released.IsCompletedSuccessfully);
        Assert.True(IsFree("a"));
    }

    [Fact]
    public void A_release_must_not_free_a_later_acquisition_of_the_same_name()
    {
        Claim first = Hold("a");
        _session.Release(first, _now);
        LockCommand.Renew delayed = _session.NextRequest(_now)!;
        _session.Failed(delayed, "no answer", _now);
        _now += TimeSpan.FromSeconds(1);
        Claim second = Hold("a");

        Deliver(delayed);
        _session.Release(first, _now);
        Settle();

        Assert.True(IsHeld(second));
        Assert.True(second.Token > first.Token);
        Assert.False(IsFree("a"));
    }

    [Fact]
    public void An_acquisition_with_an_unknown_outcome_must_time_out_with_the_cause_and_leave_no_lock()
    {
        Claim claim = Ask("a");
        LockCommand.Renew request = _session.NextRequest(_now)!;
        _table.Apply(request, ++_writes, _now);
        _session.Failed(request, "no leader", _now);
        _now += TimeSpan.FromSeconds(10);
        Settle();

        Assert.Contains("no leader", Assert.IsType<LeaseTimeoutException>(claim.Outcome.Task.Exception!.InnerException).Message);
        Assert.True(IsFree("a"));
    }

    [Fact]
    public void Claim_must_outlast_its_timeout_only_while_it_is_wanted()
    {
        bool isWanted = true;
        Claim kept = new("kept", TimeSpan.Zero, TimeSpan.FromSeconds(10)) { IsStillWanted = () => true };
        Claim left = new("left", TimeSpan.Zero, TimeSpan.FromSeconds(10)) { IsStillWanted = () => isWanted };
        _session.Acquire(kept, _now);
        _session.Acquire(left, _now);
        FailForAMinute();
        Assert.Equal(ClaimState.Waiting, left.State);

        isWanted = false;
        FailForAMinute();
        _now += TimeSpan.FromSeconds(1);
        Settle();

        Assert.True(IsHeld(kept));
        Assert.IsType<LeaseTimeoutException>(left.Outcome.Task.Exception!.InnerException);
        Assert.True(IsFree("left"));

        void FailForAMinute()
        {
            for (int second = 0; second < 60; second++)
            {
                _now += TimeSpan.FromSeconds(1);
                _session.Failed(_session.NextRequest(_now)!, "no leader", _now);
            }
        }
    }

    [Fact]
    public void Callers_on_one_node_must_exclude_each_other()
    {
        Claim first = Hold("a");
        Claim waiter = new("a", wait: null, timeout: null);
        _session.Acquire(waiter, _now);
        Assert.False(OutcomeOf(Ask("a")));

        _session.Release(first, _now);
        Assert.True(OutcomeOf(Settled(waiter)));
        Assert.True(waiter.Token > first.Token);
    }

    [Fact]
    public void A_singleton_must_hear_of_a_loss_until_it_releases()
    {
        Claim claim = new("a", TimeSpan.Zero, null) { RepeatsLoss = true };
        _session.Acquire(claim, _now);
        Settle();
        _now = Timings.Validity;
        for (int i = 0; i < 3; i++, _now = _session.WakeAt)
        {
            Settle();
            Assert.Equal([claim], Assert.Single(_session.TakeLosses()).Claims);
        }

        _session.Release(claim, _now - TimeSpan.FromTicks(1));
        _now = Timings.Timeout;
        Settle();
        Assert.Empty(_session.TakeLosses());
        Assert.Equal(TimeSpan.MaxValue, _session.WakeAt);
    }

    [Fact]
    public void A_lost_session_must_be_emptied_after_the_margin_and_not_wait_for_voters_that_were_down()
    {
        Hold("a");
        Hold("b");
        _now = Timings.Validity;
        Assert.Equal(new LockCounts(Held: 0, Waiting: 0, Lost: 2), _session.Count(_now));
        _table = LockTable.Load(_table.Save(), _now);

        _now = Timings.Timeout - TimeSpan.FromTicks(1);
        Assert.False(OutcomeOf(Settled(Ask("a"))));
        Assert.Equal(Timings.Timeout, _session.WakeAt);
        _now = Timings.Timeout;
        _session.Failed(_session.NextRequest(_now)!, "no leader", _now);
        _now += TimeSpan.FromSeconds(1);

        Hold("a");
        Assert.True(IsFree("b"));
        Assert.Empty(_table.Overdue(_now));
    }

    [Fact]
    public void A_shutdown_must_free_only_what_its_holders_have_released()
    {
        (Claim obedient, Claim slow) = (Hold("a"), Hold("b"));
        _session.Close(_now);
        Assert.Equal([obedient, slow], Assert.Single(_session.TakeLosses()).Claims);
        Assert.False(IsHeld(slow));

        _session.Release(obedient, _now);
        Settle();
        Assert.True(IsFree("a"));
        Assert.False(IsFree("b"));
        Assert.Contains("shutting down", ErrorOf(Ask("c")));
    }

    [Fact]
    public void Every_limit_must_be_named_in_its_refusal()
    {
        (_session, _table) = (new HolderSession("node", Timings, maxLocks: 2), new LockTable(maxLocks: 1, maxSessions: 1));
        Claim held = Hold("a");
        Claim second = Ask("b");
        Assert.Contains("this node already holds or waits for 2 locks", ErrorOf(Ask("c")));
        Assert.Contains("the lock stream already has 1000000 locks", ErrorOf(Settled(second)));
        Assert.True(IsHeld(held));

        _session = new HolderSession("another", Timings);
        Assert.Contains("the lock stream already serves 10000 nodes", ErrorOf(Settled(Ask("d"))));
        Assert.Equal(TimeSpan.MaxValue, _session.WakeAt);
    }

    private static bool OutcomeOf(Claim claim)
    {
        Assert.True(claim.Outcome.Task.IsCompletedSuccessfully);
        return claim.Outcome.Task.Result;
    }

    private static string ErrorOf(Claim claim) => Assert.IsType<LeaseException>(claim.Outcome.Task.Exception?.InnerException).Message;

    private (int Writes, int Bytes) RenewForAMinute()
    {
        (int writes, int bytes) = (0, 0);
        for (TimeSpan end = _now + TimeSpan.FromMinutes(1); _now < end; writes++)
        {
            _now = _session.WakeAt;
            LockCommand.Renew request = _session.NextRequest(_now)!;
            bytes += LockFormat.Encode(request).Length;
            Deliver(request);
            Assert.Null(_session.NextRequest(_now));
        }

        return (writes, bytes);
    }

    private Claim Ask(string name, TimeSpan? timeout = null)
    {
        Claim claim = new(name, TimeSpan.Zero, timeout ?? TimeSpan.FromSeconds(10));
        _session.Acquire(claim, _now);
        return claim;
    }

    private Claim Hold(string name)
    {
        Claim claim = Settled(Ask(name));
        Assert.True(OutcomeOf(claim));
        return claim;
    }

    private Claim Settled(Claim claim)
    {
        Settle();
        return claim;
    }

    private void Settle()
    {
        while (_session.NextRequest(_now) is { } request)
        {
            Deliver(request);
        }
    }

    private void Deliver(LockCommand.Renew request) => _session.Answered(request, _table.Apply(request, ++_writes, _now), _now);

    private bool IsHeld(Claim claim) => _session.StateOf(claim, _now) == ClaimState.Held;

    private bool IsFree(string name) =>
        _table.Apply(new LockCommand.Renew(Guid.NewGuid(), 1, Timings.Timeout, true, "other", [], [name]), ++_writes, _now).Tokens[0] > 0;
}
