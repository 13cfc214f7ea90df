using Akka.Actor;
using RaftActors.Internal.Client.Requests;
using RaftActors.Internal.Scheduling;

namespace RaftActors.Internal.Client.Retries;

/// <summary>
/// Decides when, where and under which serial a call is sent, and what its caller is told. It has no actors, clock or IO: its owner passes
/// the time in, and takes <see cref="Attempts"/> and <see cref="Outcomes"/> out after each input.
/// </summary>
/// <remarks>The one rule, in <see cref="Fail"/>: a write is "not applied" only if none of its attempts can have reached a log.</remarks>
/// <param name="policy">The settings.</param>
/// <param name="members">Null pins the engine to the local member, which forwards to the leader.</param>
internal sealed class RetryEngine(RetryPolicy policy, MemberRotation? members)
{
    private const int MaxHops = 3;

    // The loss of one member is an ordinary failover. If the next one is lost with the same query, the query may be the cause.
    private const int MaxLostMembers = 2;

    // A client whose sessions are full opens another. Each takes one of the stream's max-sessions.
    private const int MaxSessions = 4;

    // A member's clock may reach the caller's deadline a little before this one does.
    private static readonly TimeSpan ClockTolerance = TimeSpan.FromMilliseconds(100);

    private static readonly TimeSpan MinBackoff = TimeSpan.FromMilliseconds(10);
    private static readonly TimeSpan MaxAttemptTimeout = TimeSpan.FromMinutes(10);

    // Waiting commands have deadlines in any order, so finding the overdue ones is a scan.
    private static readonly TimeSpan MinScanInterval = TimeSpan.FromMilliseconds(20);

    private readonly CommandQueue _commands = new(policy.MaxPipelined);
    private readonly KeyedStart _keyedStart = new();
    private readonly HashSet<Call> _open = [];
    private readonly PriorityQueue<Call, TimeSpan> _backoffs = new();
    private Call? _opening;
    private ProposalAnswer? _whyNoSession;
    private TimeSpan _scanAt = TimeSpan.MaxValue;
    private TimeSpan _localLeaderSince = TimeSpan.MinValue;

    /// <summary>What to send. The end of each must be reported, also when no answer comes.</summary>
    public Queue<Attempt> Attempts { get; } = new();

    /// <summary>The calls that are over, with their answers.</summary>
    public Queue<(Call Call, object Answer)> Outcomes { get; } = new();

    /// <summary>When <see cref="OnTime"/> is due; <see cref="TimeSpan.MaxValue"/> for never.</summary>
    public TimeSpan WakeAt => _backoffs.TryPeek(out _, out TimeSpan retryAt) ? Min(retryAt, _scanAt) : _scanAt;

    public IReadOnlyCollection<Call> OpenCalls => _open;

    public SessionGrant? Session => _commands.Session;

    public IEnumerable<SessionGrant> Sessions => _commands.Sessions;

    /// <summary>Whom the next attempt would go to.</summary>
    public Address? Member(TimeSpan now) => members?.Choose(now);

    public void Submit(Call call, TimeSpan now)
    {
        int open = _open.Count - (_opening is null ? 0 : 1);
        if (open >= policy.MaxOpen)
        {
            Outcomes.Enqueue((call, call.OverloadAnswer($"{open} commands and queries are open on this client")));
            return;
        }

        if (!policy.HasExplicitSession)
        {
            _commands.RetireExpired(now);
        }

        Begin(call, now);
        Pump(now);
        if (call == _commands.LastWaiting)
        {
            _scanAt = Min(_scanAt, call.Deadline);
        }
    }

    /// <summary>Gives the engine its explicit session.</summary>
    public void UseSession(SessionGrant session, ulong nextSerial, TimeSpan now)
    {
        _commands.Begin(session, nextSerial, now);
        Pump(now);
    }

    /// <summary>Further commands get a new session. Returns the current ones that are idle, and so can be closed.</summary>
    public SessionGrant[] RetireSessions() => _commands.RetireAll();

    /// <summary>An attempt has ended. A result counts even if its silence was reported before.</summary>
    /// <param name="attempt">The attempt.</param>
    /// <param name="answer">The member's answer; null if none came.</param>
    /// <param name="now">The time.</param>
    /// <param name="isMemberGone">The member that this engine is pinned to will not serve again.</param>
    public void OnAnswer(Attempt attempt, object? answer, TimeSpan now, bool isMemberGone = false)
    {
        Call call = attempt.Call;
        if (attempt != call.Attempt && !(answer is ReadCompleted or ProposalCommitted && _open.Contains(call)))
        {
            return;
        }

        call.Attempt = null;
        if (call is { IsRead: true, IsAnswered: true })
        {
            // Its caller has gone, which says nothing about the member.
            TimeOut(call);
            return;
        }

        members?.Record(attempt.Member!, answer is not null || attempt.Notices > 0);
        if (answer is ProposalCommitted or ReadCompleted)
        {
            End(call, answer);
            if (call == _opening && SessionGrant.Of((ProposalAnswer)answer) is { } session)
            {
                _commands.Begin(session, 1, now);
                _keyedStart.SessionWantedUntil = null;
            }
        }
        else
        {
            OnFailure(attempt, answer, isMemberGone, now);
        }

        Pump(now);
    }

    /// <summary>The connection to a member is lost, so its answers need not be waited for.</summary>
    public void OnUnreachable(Address member, TimeSpan now)
    {
        Array.ForEach([.. _open.Where(call => MayRunOn(member, call))], query => CountLoss(query, member));
        Lose(member, now, keepsRunningQueries: false);
    }

    /// <summary>The local member has heard from a new leader, so its earlier attempts have failed because of the election.</summary>
    public void OnLocalLeaderChanged(TimeSpan now)
    {
        _localLeaderSince = now;
        members!.ReturnToLocal();
    }

    public void OnMembersChanged(IReadOnlyList<Address> current, TimeSpan now) =>
        Array.ForEach(members!.Replace(current), gone => Lose(gone, now, keepsRunningQueries: true));

    public void OnTime(TimeSpan now)
    {
        while (_backoffs.TryPeek(out Call? call, out TimeSpan retryAt) && retryAt <= now)
        {
            _backoffs.Dequeue();
            if (_open.Contains(call))
            {
                Send(call, now);
            }
        }

        if (now >= _scanAt)
        {
            foreach (Call late in _commands.Waiting.Where(call => call.Deadline <= now || call.IsAnswered).ToArray())
            {
                TimeOut(late);
            }

            TimeSpan next = _commands.Waiting.Count == 0 ? TimeSpan.MaxValue : _commands.Waiting.Min(call => call.Deadline);
            _scanAt = next > now + MinScanInterval ? next : now + MinScanInterval;
        }

        Pump(now);
    }

    /// <summary>Refuses the commands that wait, and sends no more in the current session. Those in flight get their own answers.</summary>
    public void EndSession(ProposalRefused why)
    {
        _commands.RetireAll();
        _keyedStart.SessionWantedUntil = null;
        Array.ForEach([.. _commands.Waiting], command => Fail(command, why));
    }

    /// <summary>Ends every call.</summary>
    /// <param name="why">The reason.</param>
    /// <param name="tryWithdraw">Takes an attempt in flight back; true only if it is certain that it will never reach a log.</param>
    public void Stop(ProposalRefused why, Func<Attempt, bool> tryWithdraw)
    {
        _backoffs.Clear();
        _keyedStart.SessionWantedUntil = null;
        foreach (Call call in _open.ToArray())
        {
            call.IsUncertain |= !call.IsRead && call.Attempt is { } attempt && !tryWithdraw(attempt);
            call.Attempt = null;
            Fail(call, why);
        }
    }

    private static TimeSpan Min(TimeSpan a, TimeSpan b) => a < b ? a : b;

    // The stream may have no room for another key, the entry none for its bytes, or the leader may not promise to keep it.
    private static bool MayConcernKey(object? answer) =>
        answer is Overloaded or ProposalRefused { Code: RefusalCode.EntryTooLarge or RefusalCode.Invalid };

    // Followers keep pointing to a leader whose state machine has failed, and only that one says why.
    private static object? BetterReason(object? earlier, object? answer) =>
        answer is NotLeader { Leader.IsNone: false } && earlier is ProposalRefused { Code: RefusalCode.StateMachineFailed }
            ? earlier
            : answer ?? earlier;

    private static bool MayRunOn(Address member, Call call) => call.Unfinished?.ContainsKey(member) == true
        || (call is { RunsHandler: true, Attempt: { HasLeft: true } attempt } && member.Equals(attempt.Member));

    private void CountLoss(Call query, Address member)
    {
        (query.Unfinished ??= [])[member] = true;
        string[] lost = [.. query.Unfinished.Where(asked => asked.Value).Select(asked => $"{asked.Key.Host}:{asked.Key.Port}")];
        if (lost.Length >= MaxLostMembers)
        {
            string why = $"the connections to {string.Join(" and ", lost)} were lost while they had this query. It is not sent to "
                + "another member, because it may have killed their processes. Check their logs before you repeat it";

            // A wait would repeat it by itself.
            query.Attempt = null;
            End(query, new ReadFailed(why, NodeId.None, CanRetry: !query.IsRepeatedOnTimeout));
        }
    }

    private void Lose(Address member, TimeSpan now, bool keepsRunningQueries)
    {
        members!.Lose(member, now);
        foreach (Attempt attempt in _open.Select(call => call.Attempt).OfType<Attempt>().Where(a => member.Equals(a.Member)).ToArray())
        {
            if (!keepsRunningQueries || attempt.Notices == 0)
            {
                OnAnswer(attempt, null, now);
            }
        }
    }

    private void Begin(Call call, TimeSpan now)
    {
        _open.Add(call);
        (call.AttemptTimeout, call.Backoff) = (policy.AttemptTimeout, MinBackoff);
        call.UsesKey = call.MayUseKey && Session is null && _commands.Waiting.Count == 0 && _keyedStart.TryTake(call, now);
        if (call.Kind == CallKind.Command && !call.UsesKey)
        {
            _commands.Add(call);
        }
        else
        {
            Send(call, now);
        }
    }

    private void Pump(TimeSpan now)
    {
        while (_commands.TryTake(now, out Call? command))
        {
            Send(command, now);
        }

        _opening = _opening is not null && _open.Contains(_opening) ? _opening : null;
        TimeSpan? wantedUntil = _commands.LastWaiting?.Deadline ?? _keyedStart.SessionWantedUntil;
        if (_opening is null && !policy.HasExplicitSession && wantedUntil > now && _commands.WantsSession(MaxSessions))
        {
            _opening = new Call(CallKind.Session) { Request = new OpenSession(), Deadline = wantedUntil.Value };
            Begin(_opening, now);
        }

        _whyNoSession = Session is null ? _whyNoSession : null;
    }

    private void Send(Call call, TimeSpan now)
    {
        if (now >= call.Deadline || call.IsAnswered || !call.TrySend())
        {
            TimeOut(call);
            return;
        }

        Address? member = Choose(call, now);
        bool forward = members?.ShouldForward(member!, now) ?? true;
        call.SentAt = now;
        TimeSpan left = PendingRead.Limit(call.Deadline - now);
        Attempts.Enqueue(call.Attempt = new(call, member, Min(call.AttemptTimeout + call.Wait, left), forward) { RunTimeout = left });
    }

    private Address? Choose(Call call, TimeSpan now) =>
        call.Excluded is { } excluded ? members!.Choose(now, excluded)
        : call.NeedsLocal && members?.Local is { } local ? local
        : Member(now);

    private void OnFailure(Attempt attempt, object? answer, bool isMemberGone, TimeSpan now)
    {
        Call call = attempt.Call;
        call.IsUncertain |= answer is not (NotLeader or Overloaded or ProposalRefused);
        call.LastAnswer = BetterReason(call.LastAnswer, answer);
        if (call.RunsHandler && attempt.HasLeft && (answer is null || attempt.Notices > 0))
        {
            // A process that writes a dump or runs its exit handlers closes its connections later.
            (call.Unfinished ??= []).TryAdd(attempt.Member!, false);
        }

        if (call == _opening && answer is NotLeader or Overloaded or ProposalRefused)
        {
            _whyNoSession = (ProposalAnswer?)BetterReason(_whyNoSession, answer);
        }

        if (call.UsesKey && !call.IsUncertain && MayConcernKey(answer))
        {
            call.UsesKey = false;
            _commands.Add(call);
            _scanAt = Min(_scanAt, call.Deadline);
        }
        else if (answer is ProposalRefused refused && (isMemberGone || IsFinal(call, refused.Code)))
        {
            OnRefused(call, refused);
        }
        else if (attempt.Notices > 0 && now + ClockTolerance >= call.Deadline)
        {
            End(call, answer ?? new ReadFailed(PendingRead.RanTooLong, NodeId.None, CanRetry: true));
        }
        else if (attempt.HasRunLong && answer is ReadFailed { CanRetry: false })
        {
            End(call, answer);
        }
        else if (call.IsRead && FinalRefusal(attempt, answer) is { } failed)
        {
            End(call, failed);
        }
        else
        {
            Retry(attempt, answer, now);
        }
    }

    // A member that stops or has failed says nothing about the others, or about itself after a restart.
    private bool IsFinal(Call call, RefusalCode code) => call.Request is CloseSession || code switch
    {
        RefusalCode.Stopping or RefusalCode.StreamFailed or RefusalCode.StateMachineFailed or RefusalCode.StreamNotFound => false,

        // The mode hides what became of an earlier attempt. If it ends in time, that can still be learned.
        RefusalCode.ReadOnly => policy.HasExplicitSession && !(call.Kind == CallKind.Command && call.IsUncertain),
        _ => true,
    };

    private void OnRefused(Call call, ProposalRefused refused)
    {
        bool hasExpired = refused.Code == RefusalCode.SessionExpired && call is { Kind: CallKind.Command, UsesKey: false }
            && !policy.HasExplicitSession;
        if (hasExpired)
        {
            _commands.Retire(call.Serial.Session);
        }

        if (hasExpired && !call.IsUncertain)
        {
            call.LastAnswer = null;
            _commands.Return(call);
            _scanAt = Min(_scanAt, call.Deadline);
            return;
        }

        Fail(call, refused);
        if (call == _opening)
        {
            EndSession(refused);
        }
    }

    /// <summary>
    /// A member that refuses a read for good may be the only one to do so: it may have diverged, or run a build without that query. So
    /// the read fails only when a second member agrees and all others have been asked.
    /// </summary>
    private ReadFailed? FinalRefusal(Attempt attempt, object? answer)
    {
        Call call = attempt.Call;
        ReadFailed? refusal = answer is ReadFailed { CanRetry: false } failed ? failed : null;
        if (members is null || (refusal is null && call.Excluded is null))
        {
            return null;
        }

        Dictionary<Address, ReadFailed?> excluded = call.Excluded ??= [];
        excluded[attempt.Member!] = refusal;
        if (!members.All.All(excluded.ContainsKey))
        {
            return null;
        }

        // Those that failed for now get another turn.
        call.Excluded = excluded.Where(member => member.Value is not null).ToDictionary();
        return call.Excluded.Count >= Math.Min(2, members.All.Count) ? call.Excluded.Values.Last() : null;
    }

    private void Retry(Attempt attempt, object? answer, TimeSpan now)
    {
        Call call = attempt.Call;

        // A slow disk is not made faster by asking again, so an attempt that has used most of its time gives the next one more. Silence
        // may come from a dead address, and counts only when all members were silent in turn.
        call.Silences = answer is null ? call.Silences + 1 : 0;
        if (now - call.SentAt > call.AttemptTimeout / 2 && (answer is not null || call.Silences >= (members?.All.Count ?? 1)))
        {
            call.AttemptTimeout = Backoff.Doubled(call.AttemptTimeout, MaxAttemptTimeout);
        }

        // Overloaded comes from the leader: another member could only send the call back there.
        if (members is not null && answer is not Overloaded && MoveOn(members, attempt, answer, now))
        {
            call.Hops++;
            Send(call, now);
            return;
        }

        call.Hops = 0;
        _backoffs.Enqueue(call, Min(now + call.Backoff, call.Deadline));
        call.Backoff = Backoff.Doubled(call.Backoff, policy.MaxBackoff);
    }

    /// <summary>Turns to another member. True if that one is worth asking at once.</summary>
    private bool MoveOn(MemberRotation rotation, Attempt attempt, object? answer, TimeSpan now)
    {
        bool mayHop = attempt.Call.Hops < MaxHops;
        if (attempt.Call.SentAt < _localLeaderSince && attempt.Member!.Equals(rotation.Local))
        {
            return mayHop;
        }

        // The local member learns of the next leader first, while another might send the call to the one that is frozen.
        if (ReferenceEquals(answer, ProposalState.Unanswered) && attempt.Member!.Equals(rotation.Local))
        {
            return mayHop;
        }

        if (mayHop && answer is NotLeader { LeaderAddress: { } leader })
        {
            rotation.Follow(leader, attempt.Member!, now);
            return true;
        }

        rotation.Leave(attempt.Member!, now);
        bool concernsThatMember = answer is null or ProposalRefused { Code: not RefusalCode.ReadOnly } or ReadFailed { CanRetry: false };
        return mayHop && concernsThatMember && !attempt.Member!.Equals(Choose(attempt.Call, now));
    }

    private void TimeOut(Call call)
    {
        const string Silent = "no member has answered. Check the addresses, the actor system's name and TLS";
        if (call.IsRead)
        {
            // Not every member has refused it, so another try may succeed.
            End(call, call.LastAnswer is ReadFailed last ? last with { CanRetry = true } : new ReadFailed(Silent, NodeId.None, true));
        }
        else if (call.IsUncertain)
        {
            End(call, new OutcomeUnknown("the request timed out"));
        }
        else
        {
            bool wasQueued = call.Kind == CallKind.Command && Session is not null;
            Fail(call, (call.LastAnswer as ProposalAnswer ?? _whyNoSession) switch
            {
                // This engine has followed the hint, so the hint alone would not explain the failure.
                NotLeader { Leader.IsNone: false } hint when members is not null => hint with
                {
                    Reason = $"the leader, node {hint.Leader}, has not answered in time. It may be unreachable, or busy with slow commands",
                },
                { } answer => answer,
                null when wasQueued => new Overloaded("the session's pipeline was full until the timeout"),
                null => new NotLeader(NodeId.None, null) { Reason = Silent },
            });
        }
    }

    /// <summary>A refusal concerns the last attempt alone, unless the session says that the command was applied.</summary>
    private void Fail(Call call, ProposalAnswer refusal) => End(call, refusal switch
    {
        ProposalRefused refused when call.IsRead => new ReadFailed(refused.Reason, NodeId.None, CanRetry: true),
        ProposalRefused { Code: not RefusalCode.SessionResultForgotten } refused when call.IsUncertain && call.Kind != CallKind.Session =>
            new OutcomeUnknown($"an attempt may have been applied, and no further one is possible: {refused.Reason}"),
        _ => refusal,
    });

    private void End(Call call, object answer)
    {
        _open.Remove(call);
        if (call.Kind == CallKind.Command)
        {
            CommandQueue.Remove(call);
        }

        Outcomes.Enqueue((call, answer));
    }
}
