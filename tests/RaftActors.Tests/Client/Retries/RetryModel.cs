using Akka.Actor;
using RaftActors.Internal.Client.Retries;

namespace RaftActors.Tests.Client.Retries;

/// <summary>
/// One seeded run of a <see cref="RetryEngine"/> against a model of a stream. The model knows which commands it has applied, so it can
/// check what their callers were told. An attempt that was not answered may reach the log long afterwards.
/// </summary>
internal sealed class RetryModel
{
    private const int Window = 4;

    private static readonly Address[] Members = [.. "abc".Select(host => new Address("akka.tcp", "shop", $"{host}", 1))];
    private static readonly TimeSpan FaultsEnd = TimeSpan.FromSeconds(5);

    private readonly Random _random;
    private readonly bool _isExplicit;
    private readonly bool _heals;
    private readonly double _faultRate;
    private readonly RetryEngine _engine;
    private readonly PriorityQueue<Action, (TimeSpan At, int Order)> _events = new();
    private readonly Dictionary<ulong, SortedSet<ulong>> _sessions = [];
    private readonly Dictionary<RetryableCall, int> _applied = [];
    private readonly Dictionary<RetryableCall, object> _answers = [];
    private readonly HashSet<Attempt> _queued = [];
    private readonly HashSet<RetryableCall> _withdrawn = [];
    private readonly HashSet<RetryableCall> _keys = [];
    private readonly bool _mayUseKeys;
    private TimeSpan _now;
    private Address _leader = Members[0];
    private int _order;
    private long _index;
    private bool _isStopped;

    /// <param name="seed">The seed.</param>
    /// <param name="hasExplicitSession">Like a <see cref="RaftSession"/>; otherwise like a <see cref="StreamClient"/>.</param>
    /// <param name="heals">There are only passing faults, and calls have the time to outlast them.</param>
    public RetryModel(int seed, bool hasExplicitSession, bool heals)
    {
        (_random, _isExplicit, _heals) = (new Random(seed), hasExplicitSession, heals);
        _faultRate = _random.NextDouble() * 0.9;
        _mayUseKeys = !hasExplicitSession && _random.Next(2) == 0;
        Address self = _random.Next(2) == 0 ? Members[1] : Address.AllSystems;
        _engine = new RetryEngine(
            new RetryPolicy { HasExplicitSession = hasExplicitSession, MaxPipelined = _random.Next(1, 8), MaxOpen = heals ? 1000 : 20 },
            hasExplicitSession
                ? null
                : new MemberRotation(Members, self, _random.Next()) { BlockedFor = TimeSpan.FromSeconds(_random.Next(6)) });
    }

    private bool HasFaults => !_heals || _now < FaultsEnd;

    /// <summary>Checks the run, and returns the answers.</summary>
    public IEnumerable<object> Run()
    {
        if (_isExplicit)
        {
            _engine.UseSession(SessionGrant.Of(Open())!, 1, _now);
        }

        for (int i = 0; i < 40; i++)
        {
            After(4000, Submit);
        }

        ScheduleFaults();
        while (_events.TryPeek(out _, out (TimeSpan At, int) next) || _engine.OpenCalls.Count > 0)
        {
            Assert.True(_now < TimeSpan.FromHours(1), "a call has no end");
            if (_events.Count > 0 && next.At <= _engine.WakeAt)
            {
                _now = next.At;
                _events.Dequeue()();
            }
            else
            {
                _engine.OnTime(_now = _engine.WakeAt > _now ? _engine.WakeAt : _now);
            }

            CarryOut();
        }

        // Only now, when the last delayed attempt has arrived.
        foreach ((RetryableCall call, int times) in _applied)
        {
            object answer = _answers[call];
            bool isNotApplied = _withdrawn.Contains(call)
                || answer is NotLeader or Overloaded or ProposalRefused { Code: not RefusalCode.SessionResultForgotten };
            Assert.True(times <= (isNotApplied ? 0 : 1), $"applied {times} times, and answered {answer}");
            Assert.True(answer is not ProposalCommitted || times == 1, "acknowledged, but not applied");
            Assert.True(call.IsRead ? answer is ReadAnswer : answer is ProposalAnswer, $"a {call.Kind} was answered {answer}");
        }

        return _applied.Keys.Select(call => _answers[call]);
    }

    private void ScheduleFaults()
    {
        for (int i = _random.Next(6); i > 0; i--)
        {
            After(5000, () => _leader = AnyMember());
            if (!_isExplicit)
            {
                After(5000, () => _engine.OnUnreachable(AnyMember(), _now));
                After(5000, () => _engine.OnMembersChanged([.. Members.Except([AnyMember()])], _now));
            }
        }

        if (!_heals)
        {
            After(10_000, _sessions.Clear);
            After(10_000, () => _withdrawn.UnionWith(_applied.Keys.Where(call => _random.Next(2) == 0 && call.TryWithdraw())));
            After(10_000, () =>
            {
                _isStopped = true;
                _engine.Stop(new ProposalRefused(RefusalCode.Stopping, "stopped"), a => _random.Next(2) == 0 && _queued.Remove(a));
            });
        }
    }

    private void Submit()
    {
        if (!_isStopped)
        {
            TimeSpan timeout = TimeSpan.FromMilliseconds(_heals ? 100_000 : _random.Next(1, 8000));
            RetryableCall call = new(_random.Next(4) == 0 ? CallKind.Query : CallKind.Command) { Deadline = _now + timeout };
            call.MayUseKey = _mayUseKeys && !call.IsRead;
            _applied[call] = 0;
            _engine.Submit(call, _now);
        }
    }

    private void CarryOut()
    {
        while (_engine.Attempts.TryDequeue(out Attempt? attempt))
        {
            Assert.InRange(attempt.Timeout, TimeSpan.FromTicks(1), attempt.Call.Deadline - _now);
            Send(attempt);
        }

        while (_engine.Outcomes.TryDequeue(out (RetryableCall Call, object Answer) outcome))
        {
            Assert.True(_answers.TryAdd(outcome.Call, outcome.Answer), "answered twice");
            Assert.True(_now <= outcome.Call.Deadline + TimeSpan.FromMilliseconds(20), "answered after the deadline");
        }
    }

    private void Send(Attempt attempt)
    {
        SessionSerial? serial = attempt.Call.UsesKey ? null : attempt.Call.Serial;
        int limit = (int)attempt.Timeout.TotalMilliseconds;
        _queued.Add(attempt);
        if (!HasFaults || _random.NextDouble() >= _faultRate)
        {
            After(Math.Min(limit, 20), () => End(Arrive()));
        }
        else if (_random.Next(2) == 0)
        {
            After(limit, () => End(Refusal(attempt)));
        }
        else
        {
            ProposalAnswer?[] unclear = [null, new OutcomeUnknown("timed out"), new CommittedNotApplied(new(1), new(1), "failed")];
            After(limit, () => End(attempt.Call.IsRead ? null : unclear[_random.Next(unclear.Length)]));
            After(_random.Next(2) == 0 ? limit : 20_000, () => Arrive());
        }

        void End(object? answer) => _engine.OnAnswer(attempt, answer, _now, isMemberGone: _isExplicit && !_heals && _random.Next(20) == 0);

        object? Arrive() => _queued.Remove(attempt) ? Serve(attempt, serial) : null;
    }

    private object Refusal(Attempt attempt)
    {
        if (attempt.Call.IsRead)
        {
            return new ReadFailed("refused", NodeId.None, CanRetry: _heals || _random.Next(2) == 0);
        }

        RefusalCode[] codes = _heals
            ? [RefusalCode.Stopping, RefusalCode.StreamFailed, RefusalCode.StateMachineFailed, RefusalCode.StreamNotFound]
            : [.. Enum.GetValues<RefusalCode>().Where(code => code != RefusalCode.SessionResultForgotten)];
        return _random.Next(4) switch
        {
            0 => new Overloaded("busy"),
            1 => new NotLeader(NodeId.None, _random.Next(2) == 0 ? null : AnyMember().ToString()),
            _ => new ProposalRefused(codes[_random.Next(codes.Length)], "refused"),
        };
    }

    private object Serve(Attempt attempt, SessionSerial? sent)
    {
        RetryableCall call = attempt.Call;
        if (call.IsRead)
        {
            return new ReadCompleted(default, new LogIndex(_index));
        }

        if (!attempt.Forward && call.Kind == CallKind.Command && attempt.Member != _leader)
        {
            return new NotLeader(new NodeId(1), _leader.ToString());
        }

        if (call.Kind == CallKind.Session)
        {
            return Open();
        }

        if (sent is not { } serial)
        {
            _applied[call] += _keys.Add(call) ? 1 : 0;
            return new ProposalCommitted(new LogIndex(++_index), new Term(1), default);
        }

        if (!_sessions.TryGetValue(serial.Session, out SortedSet<ulong>? serials))
        {
            return new ProposalRefused(RefusalCode.SessionExpired, "expired");
        }

        if (serial.Serial + Window <= serials.Max)
        {
            Assert.True(_answers.ContainsKey(call) || call.Serial != serial, "more commands are in flight than the session remembers");
            return new ProposalRefused(RefusalCode.SessionSerialTooOld, "too old");
        }

        _applied[call] += serials.Add(serial.Serial) ? 1 : 0;
        return new ProposalCommitted(new LogIndex(++_index), new Term(1), default);
    }

    private ProposalCommitted Open()
    {
        _sessions[(ulong)++_index] = [];
        return new(new LogIndex(_index), new Term(1), SessionGrant.Encode(new SessionLimits(TimeSpan.FromMinutes(1), 10, Window, 999)));
    }

    private Address AnyMember() => Members[_random.Next(Members.Length)];

    private void After(int atMostMilliseconds, Action action) =>
        _events.Enqueue(action, (_now + TimeSpan.FromMilliseconds(_random.Next(atMostMilliseconds + 1)), _order++));
}
