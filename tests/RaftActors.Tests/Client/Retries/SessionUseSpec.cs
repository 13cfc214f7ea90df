using RaftActors.Internal.Client.Retries;

namespace RaftActors.Tests.Client.Retries;

/// <summary>When a client opens a session, and when it does without.</summary>
[Trait("Tier", "Quick")]
public sealed class SessionUseSpec
{
    private static readonly ProposalCommitted Applied = new(new(1), new(1), default);

    private readonly RetryEngine _engine = new(new RetryPolicy(), members: null);
    private TimeSpan _now;
    private long _index;

    [Fact]
    public void Commands_that_come_now_and_then_must_need_no_session()
    {
        for (int i = 0; i < 3; i++, _now += KeyedStart.Period)
        {
            Submit(1, mayUseKey: true);
            Attempt only = Assert.Single(Take());
            Assert.True(only.Call.UsesKey);
            _engine.OnAnswer(only, Applied, _now);
        }

        Assert.Equal(TimeSpan.MaxValue, _engine.WakeAt);
    }

    [Fact]
    public void Burst_must_use_few_keys_and_then_a_session()
    {
        Submit(20, mayUseKey: true);
        Attempt[] first = Take();
        Grant(first);

        Assert.Equal(KeyedStart.MaxKeys, first.Count(attempt => attempt.Call.UsesKey));
        Assert.Equal(20 - KeyedStart.MaxKeys, Take().Count(attempt => attempt.Call is { UsesKey: false, Serial.Session: 1 }));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Command_whose_key_finds_no_room_must_turn_to_a_session_only_if_it_is_certainly_not_applied(bool isUncertain)
    {
        Submit(1, mayUseKey: true);
        if (isUncertain)
        {
            _engine.OnAnswer(Assert.Single(Take()), new OutcomeUnknown("lost"), _now);
            _engine.OnTime(_now = _engine.WakeAt);
        }

        _engine.OnAnswer(Assert.Single(Take()), new Overloaded("the keys are full"), _now);
        _engine.OnTime(_now += TimeSpan.FromSeconds(1));

        Assert.Equal(isUncertain ? CallKind.Command : CallKind.Session, Assert.Single(Take()).Call.Kind);
    }

    [Fact]
    public void Command_whose_date_is_refused_must_turn_to_a_session_or_end_as_unknown()
    {
        Submit(2, mayUseKey: true);
        Attempt[] first = Take();
        ProposalRefused refused = new(RefusalCode.Invalid, "too late");
        _engine.OnAnswer(first[0], refused, _now);
        _engine.OnAnswer(first[1], new OutcomeUnknown("lost"), _now);
        _engine.OnTime(_now += TimeSpan.FromSeconds(1));

        _engine.OnAnswer(Assert.Single(Take()), refused, _now);
        Assert.IsType<OutcomeUnknown>(Assert.Single(_engine.Outcomes).Answer);

        Grant(first);
        Assert.Same(first[0].Call, Assert.Single(Take(), attempt => attempt.Call is { UsesKey: false, Serial.Session: 1 }).Call);
    }

    [Fact]
    public void Full_sessions_must_be_joined_by_a_bounded_number_of_others()
    {
        Submit(100, mayUseKey: false);
        List<Attempt> sent = [];
        for (Attempt[] next = Take(); next.Length > 0; next = Take())
        {
            sent.AddRange(next.Where(attempt => attempt.Call.Kind == CallKind.Command));
            Grant(next);
        }

        Assert.Equal([10, 10, 10, 10], sent.CountBy(attempt => attempt.Call.Serial.Session).Select(session => session.Value));
    }

    [Fact]
    public void Session_that_has_expired_must_be_replaced_without_a_refused_command()
    {
        Submit(1, mayUseKey: false);
        Grant(Take());
        _engine.OnAnswer(Assert.Single(Take()), Applied, _now);

        _now += TimeSpan.FromMinutes(1);
        Submit(1, mayUseKey: false);

        Assert.Equal(CallKind.Session, Assert.Single(Take()).Call.Kind);
    }

    private void Submit(int count, bool mayUseKey)
    {
        for (int i = 0; i < count; i++)
        {
            _engine.Submit(new RetryableCall(CallKind.Command) { Deadline = _now + TimeSpan.FromSeconds(10), MayUseKey = mayUseKey }, _now);
        }
    }

    private Attempt[] Take()
    {
        Attempt[] attempts = [.. _engine.Attempts];
        _engine.Attempts.Clear();
        return attempts;
    }

    private void Grant(Attempt[] attempts)
    {
        byte[] grant = SessionGrant.Encode(new SessionLimits(TimeSpan.FromMinutes(1), 10, 10, 999));
        foreach (Attempt opening in attempts.Where(attempt => attempt.Call.Kind == CallKind.Session))
        {
            _engine.OnAnswer(opening, new ProposalCommitted(new(++_index), new(1), grant), _now);
        }
    }
}
