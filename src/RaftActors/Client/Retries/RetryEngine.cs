using Akka.Actor;
using RaftActors.Internal.Client.Requests;
using RaftActors.Internal.Scheduling;

namespace RaftActors.Internal.Client.Retries;

/// <summary>
/// Decides when, where and under which serial a call is sent, and what its caller is told. It has no actors, clock or IO: its owner passes
/// the time in, and takes <see cref="Attempts"/> and <see cref="Outcomes"/> out after each input.
/// </summary>
/// <remarks>
/// The one rule, in <see cref="Fail"/>: a write is "not applied" only if none of its attempts can have reached a log.
/// <para>
/// One long class, because answers, timeouts and changes of members all act on the same open calls, and every way to end a call must keep
/// that rule about "not applied".
/// </para>
/// </remarks>
/// <param name="policy">The settings.</param>
/// <param name="members">Null pins the engine to the local member, which forwards to the leader.</param>
internal sealed class RetryEngine(RetryPolicy policy, MemberRotation? members)
{
    /// <summary>
    /// How often a call may be sent again at once, without a backoff. The limit matters because two members may each name the other as the
    /// leader.
    /// </summary>
    private const int MaxHops = 3;

    /// <summary>
    /// A query fails when this many members have lost their connection while they had it. The loss of one is an ordinary failover, but if
    /// the next is lost with the same query, the query may be killing them.
    /// </summary>
    private const int MaxLostMembers = 2;

    /// <summary>
    /// The most sessions that one client opens when the pipelines of its earlier ones are full. Each counts against the stream's
    /// <c>max-sessions</c>.
    /// </summary>
    private const int MaxSessions = 4;

    /// <summary>
    /// How much earlier than this client a member may see the caller's deadline pass. A query that fails within that margin has timed out,
    /// and is not retried.
    /// </summary>
    private static readonly TimeSpan ClockTolerance = TimeSpan.FromMilliseconds(100);

    /// <summary>The wait before a call's first delayed retry. It doubles with each further one.</summary>
    private static readonly TimeSpan MinBackoff = TimeSpan.FromMilliseconds(10);

    /// <summary>The limit up to which the timeout of a call's attempts is doubled when members answer slowly.</summary>
    private static readonly TimeSpan MaxAttemptTimeout = TimeSpan.FromMinutes(10);

    /// <summary>
    /// The least time between two scans for waiting commands that are overdue. Finding them takes a scan, because their deadlines are in
    /// any order.
    /// </summary>
    private static readonly TimeSpan MinScanInterval = TimeSpan.FromMilliseconds(20);

    /// <summary>
    /// How often the owner is woken while calls that have left the local member wait on others. It then looks for a new leader, of which no
    /// message tells it.
    /// </summary>
    private static readonly TimeSpan LeaderCheckInterval = TimeSpan.FromMilliseconds(100);

    /// <summary>The sessions, with the commands that wait for one and those that are in flight in one.</summary>
    private readonly CommandQueue _commands = new(policy.MaxPipelined);

    /// <summary>Decides which commands are sent with an idempotency key while there is no session, instead of waiting for one.</summary>
    private readonly KeyedStart _keyedStart = new();

    /// <summary>All calls that have begun and have no outcome yet, including the engine's own call to open a session.</summary>
    private readonly HashSet<RetryableCall> _open = [];

    /// <summary>
    /// The calls that wait for their next attempt, ordered by when it is due. A call that has ended meanwhile is ignored then.
    /// </summary>
    private readonly PriorityQueue<RetryableCall, TimeSpan> _backoffs = new();

    /// <summary>The engine's own call that opens a session; null while none is being opened.</summary>
    private RetryableCall? _sessionOpening;

    /// <summary>
    /// Why the latest attempt to open a session was refused; null before any refusal, and once there is a session. Commands that time out
    /// while they wait are given this reason.
    /// </summary>
    private ProposalAnswer? _whyNoSession;

    /// <summary>
    /// When the waiting commands are next checked for passed deadlines; <see cref="TimeSpan.MaxValue"/> if no check is needed.
    /// </summary>
    private TimeSpan _nextScanAt = TimeSpan.MaxValue;

    /// <summary>When the owner is next woken to look for a new leader; <see cref="TimeSpan.MaxValue"/> if no call depends on that.</summary>
    private TimeSpan _nextLeaderCheckAt = TimeSpan.MaxValue;

    /// <summary>The former leader whose attempts are given up at the next look for a new leader; null if there is none.</summary>
    private Address? _replacedLeader;

    /// <summary>
    /// When the local member last learned of a new leader. An attempt that it got before then has failed because of the election, and is
    /// repeated at once.
    /// </summary>
    private TimeSpan _localLeaderSince = TimeSpan.MinValue;

    /// <summary>
    /// The attempts that the owner has to send. It must report the end of each to <see cref="OnAnswer"/>, also if no answer comes.
    /// </summary>
    public Queue<Attempt> Attempts { get; } = new();

    /// <summary>The calls that have ended, with the answers that the owner has to pass to their callers.</summary>
    public Queue<(RetryableCall Call, object Answer)> Outcomes { get; } = new();

    /// <summary>
    /// When the owner has to call <see cref="OnTime"/> next, for a retry, a deadline or a look for a new leader;
    /// <see cref="TimeSpan.MaxValue"/> for never.
    /// </summary>
    public TimeSpan WakeAt
    {
        get
        {
            TimeSpan checkAt = Min(_nextScanAt, _nextLeaderCheckAt);
            return _backoffs.TryPeek(out _, out TimeSpan retryAt) ? Min(retryAt, checkAt) : checkAt;
        }
    }

    /// <summary>The calls that have begun, and have no outcome yet.</summary>
    public IReadOnlyCollection<RetryableCall> OpenCalls => _open;

    /// <summary>The oldest session that takes commands; null if there is none.</summary>
    public SessionGrant? Session => _commands.Session;

    /// <summary>All sessions that take commands, oldest first.</summary>
    public IEnumerable<SessionGrant> Sessions => _commands.Sessions;

    /// <summary>Returns the member that the next attempt would go to; null if the engine is pinned to the local member.</summary>
    public Address? Member(TimeSpan now) => members?.Choose(now);

    /// <summary>
    /// Accepts a new call, and sends it or queues it for a session. If too many calls are open, it ends at once as overloaded.
    /// </summary>
    public void Submit(RetryableCall call, TimeSpan now)
    {
        int open = _open.Count - (_sessionOpening is null ? 0 : 1);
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
        SendWaitingCommands(now);
        if (call == _commands.LastWaiting)
        {
            _nextScanAt = Min(_nextScanAt, call.Deadline);
        }
    }

    /// <summary>Gives the engine the session that the caller holds explicitly, and sends the commands that were waiting for it.</summary>
    public void UseSession(SessionGrant session, ulong nextSerial, TimeSpan now)
    {
        _commands.Begin(session, nextSerial, now);
        SendWaitingCommands(now);
    }

    /// <summary>
    /// Handles the end of an attempt: a result ends the call, and a failure ends or retries it. A late result still counts, even if its
    /// attempt was reported as unanswered before. Any other answer to an attempt that is no longer the current one is ignored.
    /// </summary>
    /// <param name="attempt">The attempt.</param>
    /// <param name="answer">The member's answer; null if none came.</param>
    /// <param name="now">The time.</param>
    /// <param name="isMemberGone">True if the member that this engine is pinned to will not serve again.</param>
    public void OnAnswer(Attempt attempt, object? answer, TimeSpan now, bool isMemberGone = false)
    {
        RetryableCall call = attempt.Call;
        bool isResult = answer is ReadCompleted or ProposalCommitted;
        bool isCurrentAttempt = attempt == call.Attempt;
        if (!isCurrentAttempt && !(isResult && _open.Contains(call)))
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
            if (call == _sessionOpening && SessionGrant.Of((ProposalAnswer)answer) is { } session)
            {
                _commands.Begin(session, 1, now);
                _keyedStart.SessionWantedUntil = null;
            }
        }
        else
        {
            OnFailure(attempt, answer, isMemberGone, now);
        }

        SendWaitingCommands(now);
    }

    /// <summary>
    /// Handles the loss of the connection to a member: its attempts end without waiting for their timeouts. Queries that it may have been
    /// running are noted, because they may have killed it.
    /// </summary>
    public void OnUnreachable(Address member, TimeSpan now)
    {
        Array.ForEach([.. _open.Where(call => MayRunOn(member, call))], query => RecordLostMember(query, member));
        DropMember(member, now, keepsRunningQueries: false);
    }

    /// <summary>
    /// Notes that the local member has heard from a new leader. Its earlier attempts have failed because of the election, so it is
    /// preferred again. The replaced leader may be frozen, so it gets only one more <see cref="LeaderCheckInterval"/> to answer.
    /// </summary>
    /// <param name="replaced">The former leader; null if it is unknown, or leads again.</param>
    /// <param name="now">The time.</param>
    public void OnLocalLeaderChanged(Address? replaced, TimeSpan now)
    {
        _localLeaderSince = now;
        members!.ReturnToLocal();
        if (replaced is null || replaced.Equals(members.Local))
        {
            return;
        }

        members.PassOver(replaced);
        if (_open.Any(HasLeftLocal))
        {
            _replacedLeader = replaced;
            _nextLeaderCheckAt = now + LeaderCheckInterval;
        }
    }

    /// <summary>
    /// Replaces the list of members. Attempts on those that were removed are given up, except for queries that are known to be running.
    /// </summary>
    public void OnMembersChanged(IReadOnlyList<Address> current, TimeSpan now) =>
        Array.ForEach(members!.Replace(current), gone => DropMember(gone, now, keepsRunningQueries: true));

    /// <summary>
    /// Sends the calls whose backoff has elapsed, times out the waiting commands that are overdue, and gives up the attempts on a replaced
    /// leader. The owner calls this at <see cref="WakeAt"/>.
    /// </summary>
    public void OnTime(TimeSpan now)
    {
        while (_backoffs.TryPeek(out RetryableCall? call, out TimeSpan retryAt) && retryAt <= now)
        {
            _backoffs.Dequeue();
            if (_open.Contains(call))
            {
                Send(call, now);
            }
        }

        if (now >= _nextScanAt)
        {
            foreach (RetryableCall late in _commands.Waiting.Where(call => call.Deadline <= now || call.IsAnswered).ToArray())
            {
                TimeOut(late);
            }

            TimeSpan next = _commands.Waiting.Count == 0 ? TimeSpan.MaxValue : _commands.Waiting.Min(call => call.Deadline);
            _nextScanAt = next > now + MinScanInterval ? next : now + MinScanInterval;
        }

        if (now >= _nextLeaderCheckAt)
        {
            if (_replacedLeader is { } replaced)
            {
                _replacedLeader = null;
                GiveUpAttemptsOn(replaced, now, keepsRunningQueries: true);
            }

            _nextLeaderCheckAt = _open.Any(HasLeftLocal) ? now + LeaderCheckInterval : TimeSpan.MaxValue;
        }

        SendWaitingCommands(now);
    }

    /// <summary>
    /// Refuses the commands that wait for a session, and sends no more in the current sessions. Commands in flight get their own answers.
    /// </summary>
    public void EndSession(ProposalRefused why)
    {
        _commands.RetireAll();
        _keyedStart.SessionWantedUntil = null;
        Array.ForEach([.. _commands.Waiting], command => Fail(command, why));
    }

    /// <summary>
    /// Ends every open call, because the client stops. A write that may have reached a log is told that its outcome is unknown.
    /// </summary>
    /// <param name="why">The reason.</param>
    /// <param name="tryWithdraw">Takes an attempt in flight back; true only if it is certain that it will never reach a log.</param>
    public void Stop(ProposalRefused why, Func<Attempt, bool> tryWithdraw)
    {
        _backoffs.Clear();
        _keyedStart.SessionWantedUntil = null;
        foreach (RetryableCall call in _open.ToArray())
        {
            if (!call.IsRead && call.Attempt is { } attempt)
            {
                bool isWithdrawn = tryWithdraw(attempt);
                call.IsUncertain |= !isWithdrawn;
            }

            call.Attempt = null;
            Fail(call, why);
        }
    }

    private static TimeSpan Min(TimeSpan a, TimeSpan b) => a < b ? a : b;

    /// <summary>
    /// True if a refusal may be caused by the command's idempotency key, so that it could succeed in a session. The stream may have no room
    /// for another key, the entry none for its bytes, or the leader may not promise to keep it.
    /// </summary>
    private static bool MayConcernKey(object? answer) =>
        answer is Overloaded or ProposalRefused { Code: RefusalCode.EntryTooLarge or RefusalCode.Invalid };

    /// <summary>
    /// Chooses which of two answers explains a failure better. That is the newer one, except that a redirect does not replace "state
    /// machine failed": followers keep pointing to such a leader, and only that one says why.
    /// </summary>
    private static object? BetterReason(object? earlier, object? answer) =>
        answer is NotLeader { Leader.IsNone: false } && earlier is ProposalRefused { Code: RefusalCode.StateMachineFailed }
            ? earlier
            : answer ?? earlier;

    /// <summary>
    /// True if a member may be running this query's handler: the current attempt was sent to it, or an earlier one there gave no result. If
    /// that member's connection is lost, the query may have killed it.
    /// </summary>
    private static bool MayRunOn(Address member, RetryableCall call) => call.Unfinished?.ContainsKey(member) == true
        || (call is { RunsHandler: true, Attempt: { HasLeft: true } attempt } && member.Equals(attempt.Member));

    /// <summary>True if a call's current attempt is on a remote member, although this process has a member too.</summary>
    private bool HasLeftLocal(RetryableCall call) =>
        members?.Local is { } local && call.Attempt is { } attempt && !local.Equals(attempt.Member);

    /// <summary>
    /// Records that a member's connection was lost while it had this query. After <see cref="MaxLostMembers"/> such losses the query fails,
    /// so that it cannot kill further members.
    /// </summary>
    private void RecordLostMember(RetryableCall query, Address member)
    {
        query.Unfinished ??= [];
        query.Unfinished[member] = true;
        string[] lost = [.. query.Unfinished.Where(asked => asked.Value).Select(asked => $"{asked.Key.Host}:{asked.Key.Port}")];
        if (lost.Length >= MaxLostMembers)
        {
            string why = $"the connections to {string.Join(" and ", lost)} were lost while they had this query. It is not sent to "
                + "another member, because it may have killed their processes. Check their logs before you repeat it";

            // A caller that repeats its query by itself, as a wait does, is told not to.
            query.Attempt = null;
            End(query, new ReadFailed(why, NodeId.None, CanRetry: !query.IsRepeatedOnTimeout));
        }
    }

    /// <summary>Avoids a member from now on, and gives up its attempts.</summary>
    private void DropMember(Address member, TimeSpan now, bool keepsRunningQueries)
    {
        members!.Lose(member, now);
        GiveUpAttemptsOn(member, now, keepsRunningQueries);
    }

    /// <summary>
    /// Ends the attempts on a member as unanswered, so that they are retried. With <paramref name="keepsRunningQueries"/>, queries that it
    /// has reported as running may finish.
    /// </summary>
    private void GiveUpAttemptsOn(Address member, TimeSpan now, bool keepsRunningQueries)
    {
        foreach (Attempt attempt in _open.Select(call => call.Attempt).OfType<Attempt>().Where(a => member.Equals(a.Member)).ToArray())
        {
            if (!keepsRunningQueries || attempt.Notices == 0)
            {
                OnAnswer(attempt, null, now);
            }
        }
    }

    /// <summary>
    /// Opens a call. A command waits in the queue for a session, unless it may use an idempotency key instead. Any other call is sent at
    /// once.
    /// </summary>
    private void Begin(RetryableCall call, TimeSpan now)
    {
        _open.Add(call);
        call.AttemptTimeout = policy.AttemptTimeout;
        call.Backoff = MinBackoff;
        bool wantsKey = call.MayUseKey && Session is null && _commands.Waiting.Count == 0;
        call.UsesKey = wantsKey && _keyedStart.TryTake(call, now);
        if (call.Kind == CallKind.Command && !call.UsesKey)
        {
            _commands.Add(call);
        }
        else
        {
            Send(call, now);
        }
    }

    /// <summary>Sends the waiting commands for which a session has room, and opens another session if one is needed.</summary>
    private void SendWaitingCommands(TimeSpan now)
    {
        while (_commands.TryTake(now, out RetryableCall? command))
        {
            Send(command, now);
        }

        OpenSessionIfWanted(now);
        if (Session is not null)
        {
            _whyNoSession = null;
        }
    }

    /// <summary>
    /// Starts to open another session if commands wait for one, or a busy client will soon need one. Only one is opened at a time, and none
    /// if the caller has given the engine an explicit session.
    /// </summary>
    private void OpenSessionIfWanted(TimeSpan now)
    {
        if (_sessionOpening is not null && !_open.Contains(_sessionOpening))
        {
            _sessionOpening = null;
        }

        TimeSpan? wantedUntil = _commands.LastWaiting?.Deadline ?? _keyedStart.SessionWantedUntil;
        if (_sessionOpening is null && !policy.HasExplicitSession && wantedUntil > now && _commands.WantsSession(MaxSessions))
        {
            _sessionOpening = new RetryableCall(CallKind.Session) { Request = new OpenSession(), Deadline = wantedUntil.Value };
            Begin(_sessionOpening, now);
        }
    }

    /// <summary>
    /// Queues the next attempt of a call for the owner to send. If the call is overdue, or its caller has gone, it ends instead.
    /// </summary>
    private void Send(RetryableCall call, TimeSpan now)
    {
        if (now >= call.Deadline || call.IsAnswered || !call.TrySend())
        {
            TimeOut(call);
            return;
        }

        Address? member = ChooseMember(call, now);
        bool forward = members?.ShouldForward(member!, now) ?? true;
        call.SentAt = now;
        TimeSpan left = PendingRead.Limit(call.Deadline - now);
        TimeSpan timeout = Min(call.AttemptTimeout + call.Wait, left);
        call.Attempt = new(call, member, timeout, forward) { RunTimeout = left };
        Attempts.Enqueue(call.Attempt);
        if (HasLeftLocal(call))
        {
            _nextLeaderCheckAt = Min(_nextLeaderCheckAt, now + LeaderCheckInterval);
        }
    }

    /// <summary>
    /// Chooses the member for a call's next attempt: one that has not refused it, the local one if it is too large for the network, or the
    /// usual choice. Null if the engine is pinned to the local member.
    /// </summary>
    private Address? ChooseMember(RetryableCall call, TimeSpan now)
    {
        if (call.Excluded is { } excluded)
        {
            return members!.Choose(now, excluded);
        }

        return Member(now);
    }

    /// <summary>
    /// Decides what follows an attempt that brought no result. A command whose idempotency key may be the problem waits for a session
    /// instead, if it was certainly not applied. The call ends after a final refusal, and if it is a query that has run until its deadline,
    /// has failed for good after running long, or was refused by enough members. Anything else is retried.
    /// </summary>
    private void OnFailure(Attempt attempt, object? answer, bool isMemberGone, TimeSpan now)
    {
        RetryableCall call = attempt.Call;
        RecordFailure(attempt, answer);
        if (call.UsesKey && !call.IsUncertain && MayConcernKey(answer))
        {
            call.UsesKey = false;
            _commands.Add(call);
            _nextScanAt = Min(_nextScanAt, call.Deadline);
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

    /// <summary>
    /// Records what a failed attempt has shown: whether a write may have reached a log, the best reason for a later timeout, and whether
    /// the member may still be running the query.
    /// </summary>
    private void RecordFailure(Attempt attempt, object? answer)
    {
        RetryableCall call = attempt.Call;
        call.IsUncertain |= answer is not (NotLeader or Overloaded or ProposalRefused);
        call.LastAnswer = BetterReason(call.LastAnswer, answer);
        if (call.RunsHandler && attempt.HasLeft && (answer is null || attempt.Notices > 0))
        {
            // A process that writes a dump or runs its exit handlers closes its connections later.
            call.Unfinished ??= [];
            call.Unfinished.TryAdd(attempt.Member!, false);
        }

        if (call == _sessionOpening && answer is NotLeader or Overloaded or ProposalRefused)
        {
            _whyNoSession = (ProposalAnswer?)BetterReason(_whyNoSession, answer);
        }
    }

    /// <summary>
    /// True if a refusal with this code ends the call instead of being retried. A member that stops or has failed says nothing about the
    /// others, or about itself after a restart. Read-only mode is waited out, unless the caller holds an explicit session and no earlier
    /// attempt of its command may have been applied. Closing a session is not retried after any refusal.
    /// </summary>
    private bool IsFinal(RetryableCall call, RefusalCode code) => call.Request is CloseSession || code switch
    {
        RefusalCode.Stopping or RefusalCode.StreamFailed or RefusalCode.StateMachineFailed or RefusalCode.StreamNotFound => false,

        // Read-only mode hides what became of an earlier attempt. If the mode ends in time, a retry can still find that out.
        RefusalCode.ReadOnly => policy.HasExplicitSession && !(call.Kind == CallKind.Command && call.IsUncertain),
        _ => true,
    };

    /// <summary>
    /// Ends a call after a final refusal. The exception is a command whose automatic session has expired, and that was certainly not
    /// applied: it waits for a new session. If the opening of a session is refused, so are the commands that wait for it.
    /// </summary>
    private void OnRefused(RetryableCall call, ProposalRefused refused)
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
            _nextScanAt = Min(_nextScanAt, call.Deadline);
            return;
        }

        Fail(call, refused);
        if (call == _sessionOpening)
        {
            EndSession(refused);
        }
    }

    /// <summary>
    /// Tracks the members that refuse a read for good, and returns the refusal that ends the read; null if it is to be retried. One member
    /// may be alone in refusing: it may have diverged, or run a build without that query. So the read fails only when a second member
    /// agrees, and all others have been asked. An engine that is pinned to the local member always gets null.
    /// </summary>
    private ReadFailed? FinalRefusal(Attempt attempt, object? answer)
    {
        RetryableCall call = attempt.Call;
        ReadFailed? refusal = answer is ReadFailed { CanRetry: false } failed ? failed : null;
        if (members is null || (refusal is null && call.Excluded is null))
        {
            return null;
        }

        call.Excluded ??= [];
        Dictionary<Address, ReadFailed?> excluded = call.Excluded;
        excluded[attempt.Member!] = refusal;
        if (!members.All.All(excluded.ContainsKey))
        {
            return null;
        }

        // Members that have failed only temporarily may be asked again.
        call.Excluded = excluded.Where(member => member.Value is not null).ToDictionary();
        return call.Excluded.Count >= Math.Min(2, members.All.Count) ? call.Excluded.Values.Last() : null;
    }

    /// <summary>
    /// Arranges a call's next attempt: at once if that is promising, as after a redirect to the leader, and otherwise after a backoff that
    /// doubles. It also gives slow members more time.
    /// </summary>
    private void Retry(Attempt attempt, object? answer, TimeSpan now)
    {
        RetryableCall call = attempt.Call;

        // A slow disk is not made faster by asking again, so an attempt that has used most of its time gives the next one more. Silence
        // may come from a dead address, and counts only when all members were silent in turn.
        call.Silences = answer is null ? call.Silences + 1 : 0;
        bool hasUsedMostTime = now - call.SentAt > call.AttemptTimeout / 2;
        bool wereAllSilent = call.Silences >= (members?.All.Count ?? 1);
        if (hasUsedMostTime && (answer is not null || wereAllSilent))
        {
            call.AttemptTimeout = Backoff.Doubled(call.AttemptTimeout, MaxAttemptTimeout);
        }

        // Overloaded comes from the leader: another member could only send the call back there.
        if (members is not null && answer is not Overloaded && SwitchMember(members, attempt, answer, now))
        {
            call.Hops++;
            Send(call, now);
            return;
        }

        call.Hops = 0;
        _backoffs.Enqueue(call, Min(now + call.Backoff, call.Deadline));
        call.Backoff = Backoff.Doubled(call.Backoff, policy.MaxBackoff);
    }

    /// <summary>
    /// Updates the choice of member after a failed attempt: follows a redirect to the leader, or moves to the next member. Returns true if
    /// the call is worth sending again at once, without a backoff.
    /// </summary>
    private bool SwitchMember(MemberRotation rotation, Attempt attempt, object? answer, TimeSpan now)
    {
        bool mayHop = attempt.Call.Hops < MaxHops;

        // The local member has learned of a new leader since this attempt began, so it is worth asking again.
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
        return mayHop && concernsThatMember && !attempt.Member!.Equals(ChooseMember(attempt.Call, now));
    }

    /// <summary>
    /// Ends a call whose deadline has passed or whose caller has gone, with the best explanation that its attempts have given. A write that
    /// may have reached a log is told that its outcome is unknown.
    /// </summary>
    private void TimeOut(RetryableCall call)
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

    /// <summary>
    /// Ends a call with a refusal. A refusal concerns only the last attempt, so a write whose earlier attempt may have been applied is told
    /// that its outcome is unknown, unless the session says that it was applied.
    /// </summary>
    private void Fail(RetryableCall call, ProposalAnswer refusal) => End(call, refusal switch
    {
        ProposalRefused refused when call.IsRead => new ReadFailed(refused.Reason, NodeId.None, CanRetry: true),
        ProposalRefused { Code: not RefusalCode.SessionResultForgotten } refused when call.IsUncertain && call.Kind != CallKind.Session =>
            new OutcomeUnknown($"an attempt may have been applied, and no further one is possible: {refused.Reason}"),
        _ => refusal,
    });

    /// <summary>Removes a call from the open ones and from its session, and queues its answer in <see cref="Outcomes"/>.</summary>
    private void End(RetryableCall call, object answer)
    {
        _open.Remove(call);
        if (call.Kind == CallKind.Command)
        {
            CommandQueue.Remove(call);
        }

        Outcomes.Enqueue((call, answer));
    }
}
