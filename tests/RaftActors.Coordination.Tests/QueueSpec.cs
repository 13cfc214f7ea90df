using Akka.Coordination;
using RaftActors.Coordination.Holder;
using RaftActors.Coordination.Table;

namespace RaftActors.Coordination.Tests;

/// <summary>Three nodes that wait for each other, with the time and every message in the test's hands.</summary>
[Trait("Tier", "Quick")]
public sealed class QueueSpec
{
    private static readonly LeaseTimings Timings = new(TimeSpan.FromSeconds(20), TimeSpan.FromSeconds(2));
    private static readonly TimeSpan Step = TimeSpan.FromMilliseconds(100);

    private readonly HolderSession _ann = new("ann", Timings);
    private readonly HolderSession _bob = new("bob", Timings);
    private readonly HolderSession _cid = new("cid", Timings);
    private readonly HashSet<HolderSession> _silent = [];
    private LockTable _table = new();
    private bool _losesWakeUps;
    private int _version = 1;
    private TimeSpan _now;
    private long _index;

    [Fact]
    public void Waiters_must_be_woken_in_their_order_of_arrival_without_any_time_passing()
    {
        HolderSession[] nodes = [_ann, _ann, _bob, _cid, _bob, _ann, _cid, _cid];
        Claim[] claims = [.. nodes.Select(node => Wait(node))];

        for (int i = 0; i < claims.Length; i++)
        {
            Assert.Same(claims[i], Assert.Single(claims, IsHeld));
            Release(nodes[i], claims[i]);
        }

        Assert.Equal(claims.Select(claim => claim.Token).Distinct().Order(), claims.Select(claim => claim.Token));
    }

    [Fact]
    public void Waiting_must_cost_only_renewals_and_a_handover_within_a_node_one_write()
    {
        (Claim first, Claim second) = (Wait(_ann), Wait(_ann));
        Array.ForEach([.. Enumerable.Range(0, 100)], _ => Wait(_bob));
        long before = _index;
        Pass(TimeSpan.FromMinutes(1));
        Assert.Equal(2 * 30, _index - before);

        Release(_ann, first);
        Assert.True(IsHeld(second));
        Assert.Equal((2 * 30) + 1, _index - before);
    }

    [Fact]
    public void Nobody_must_overtake_a_waiter_that_has_the_turn()
    {
        (Claim held, Claim waiter) = (Wait(_ann), Wait(_bob));
        _losesWakeUps = true;
        Release(_ann, held);

        Claim[] late = [Wait(_ann), Try(_cid), Try(_bob)];
        Assert.True(IsHeld(waiter));
        Assert.DoesNotContain(late, IsHeld);
    }

    [Fact]
    public void A_waiter_that_gives_up_or_shuts_down_must_pass_its_turn_on_at_once()
    {
        (Claim held, Claim cancelled, _, Claim last) = (Wait(_ann), Wait(_bob), Wait(_cid), Wait(_ann));
        _silent.UnionWith([_bob, _cid]);
        Release(_ann, held);

        _silent.Clear();
        _cid.Close(_now);
        Assert.False(_cid.IsEmpty);
        Release(_bob, cancelled);

        Assert.True(IsHeld(last));
        Assert.Equal((TimeSpan.MaxValue, true), (_bob.WakeAt, _cid.IsEmpty));
    }

    [Fact]
    public void A_silent_node_must_delay_the_others_once_and_keep_its_places_until_it_expires()
    {
        (Claim held, Claim silent, _, Claim next, Claim last) = (Wait(_ann), Wait(_bob), Wait(_bob), Wait(_cid), Wait(_ann));
        _silent.Add(_bob);
        Release(_ann, held);
        Pass(TimeSpan.FromSeconds(3));
        Assert.False(IsHeld(next));
        Pass(Step);
        Assert.True(IsHeld(next));

        _silent.Clear();
        Settle();
        Release(_cid, next);
        Assert.True(IsHeld(silent));
        Assert.False(IsHeld(last));
    }

    [Fact]
    public void A_lost_wake_up_must_not_cost_the_turn()
    {
        (Claim held, Claim waiter, _) = (Wait(_ann), Wait(_bob), Wait(_cid));
        _losesWakeUps = true;
        Release(_ann, held);
        Pass(Timings.RenewEvery);

        Assert.True(IsHeld(waiter));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_waiter_must_join_again_after_its_session_expired_or_a_restore_lost_its_place(bool isRestored)
    {
        Wait(_bob, "other");
        Wait(_cid, "other");
        byte[] backup = _table.Save();
        (Claim held, Claim waiter) = (Wait(_ann), Wait(_cid));
        if (isRestored)
        {
            (_table, _index) = (LockTable.Load(backup, _now), 1L << 46);
        }
        else
        {
            _silent.Add(_cid);
            Pass(Timings.Timeout + Step);
            _silent.Clear();
        }

        Release(_ann, held);
        Pass(Timings.RenewEvery);
        Assert.True(IsHeld(waiter));
    }

    [Fact]
    public void Waiters_must_poll_under_version_0_and_form_a_queue_when_it_is_raised()
    {
        _version = 0;
        (Claim first, Claim second) = (Wait(_ann), Wait(_bob));
        Release(_ann, first);
        Pass(TimeSpan.FromSeconds(1));
        Assert.True(IsHeld(second));

        Claim[] waiters = [Wait(_cid), Wait(_cid), Wait(_bob)];
        _version = 1;
        Pass(Timings.RenewEvery);
        Assert.All(waiters, waiter => Assert.True(waiter.IsQueued));
    }

    [Fact]
    public void A_scope_must_exclude_all_others_under_version_0_and_be_narrowed_without_a_loss_when_it_is_raised()
    {
        _version = 0;
        Claim held = Try(_ann, "r/");
        long token = held.Token;
        Assert.False(IsHeld(Try(_bob, "s/")));

        _version = 1;
        Pass(Timings.RenewEvery);
        Assert.True(IsHeld(Try(_bob, "s/")));
        Assert.False(IsHeld(Try(_cid, "r/")));
        Assert.Equal((true, token), (IsHeld(held), held.Token));
    }

    [Fact]
    public void Full_queues_must_refuse_further_waiters_and_serve_the_others()
    {
        _table = new LockTable(maxWaiters: 1);
        (Claim held, Claim waiter) = (Wait(_ann), Wait(_bob));
        Assert.All([Wait(_bob), Wait(_cid)], refused => Assert.Contains(
            "1000000 waiters", Assert.IsType<LeaseException>(refused.Outcome.Task.Exception?.InnerException).Message));

        Release(_ann, held);
        Assert.True(IsHeld(waiter));
    }

    private static bool IsHeld(Claim claim) => claim.State == ClaimState.Held;

    private Claim Wait(HolderSession node, string name = "a") => Ask(node, new Claim(name, wait: null, timeout: null));

    private Claim Try(HolderSession node, string scope = "") => Ask(node, new Claim("a", TimeSpan.Zero, null) { Scope = scope });

    private Claim Ask(HolderSession node, Claim claim)
    {
        node.Acquire(claim, _now);
        Settle();
        return claim;
    }

    private void Release(HolderSession node, Claim claim)
    {
        node.Release(claim, _now);
        Settle();
    }

    private void Pass(TimeSpan time)
    {
        for (TimeSpan end = _now + time; _now < end; Settle())
        {
            _now += Step;
            foreach ((LockCommand overdue, _) in _table.Overdue(_now))
            {
                _ = overdue is LockCommand.Expire expire ? _table.Apply(expire) : _table.Apply((LockCommand.PassOver)overdue);
            }
        }
    }

    private void Settle()
    {
        HolderSession[] nodes = [.. new[] { _bob, _cid, _ann }.Except(_silent)];
        for (long before = -1; before != _index;)
        {
            before = _index;
            foreach (HolderSession node in nodes)
            {
                foreach ((WakeUp wakeUp, _) in _table.TakeWakeUps(LogIndex.Zero).Where(_ => !_losesWakeUps))
                {
                    Array.ForEach(nodes, any => any.Wake(wakeUp, _now));
                }

                if (node.NextRequest(_now) is { } request)
                {
                    LockCommand command = LockFormat.DecodeCommand(LockFormat.Encode(request), _version);
                    node.Answered(request, _table.Apply((LockCommand.Renew)command, ++_index, _now), _now);
                }
            }
        }
    }
}
