using Akka.Coordination;
using RaftActors.Coordination.Table;

namespace RaftActors.Coordination.Holder;

/// <summary>All locks of one node, without IO or a clock. It is not thread-safe.</summary>
/// <remarks>
/// One request is in flight at a time. It renews the session and carries the releases and acquisitions that have accumulated.
/// <list type="bullet">
/// <item>A request extends the validity from when it was <em>sent</em>. Every method first checks whether the validity has ended.</item>
/// <item>A name is never both held and queued for release.</item>
/// <item>Only what its holder has released is released. After a loss a new session begins. The old one is emptied when its holders have
/// had the <see cref="LeaseTimings.Margin"/> to stop, because voters that were down would keep it for another whole timeout.</item>
/// <item>Of the claims that wait in a name's queue, only the first asks for the lock. It polls only while the voters keep no queues.</item>
/// </list>
/// </remarks>
internal sealed class HolderSession(string owner, LeaseTimings timings, int maxLocks = LockLimits.LocksPerNode)
{
    // Well below Akka.Remote's default frame size.
    private const int MaxRequestBytes = 48 << 10;
    private const int MaxItemsPerRequest = 1000;

    // A ticket, and the lengths of a name and a scope.
    private const int ItemOverhead = 12;

    private static readonly string TableFull =
        $"the lock stream already has {LockLimits.Locks} locks or {LockLimits.Waiters} waiters, which is the limit";

    private static readonly TimeSpan RetryAfter = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan MinBackoff = TimeSpan.FromMilliseconds(50);
    private static readonly TimeSpan MaxBackoff = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan RepeatLossEvery = TimeSpan.FromSeconds(1);

    private readonly Dictionary<string, Claim> _held = new(StringComparer.Ordinal);
    private readonly Dictionary<string, List<Claim>> _waiting = new(StringComparer.Ordinal);
    private readonly Dictionary<string, PendingRelease> _releases = new(StringComparer.Ordinal);
    private readonly Dictionary<Claim, LeaseException> _repeated = [];
    private readonly Tickets _tickets = new();
    private readonly Queue<(Guid Id, TimeSpan EndAt)> _abandoned = new();

    // Held claims with a scope that version 0 has ignored. They are acquired again under version 1, which narrows them.
    private readonly HashSet<Claim> _tooWide = [];
    private List<Loss> _losses = [];
    private Guid _id = Guid.NewGuid();
    private long _sequence;
    private int _waitingCount;
    private long _lostCount;
    private bool _hasDueClaims;
    private bool _isClosed;
    private InFlight? _inFlight;
    private string? _lastFailure;
    private TimeSpan _validUntil;
    private TimeSpan _renewAt;
    private TimeSpan _retryAt;
    private TimeSpan _repeatAt;
    private TimeSpan _scanAt = TimeSpan.MaxValue;

    /// <summary>The node <see cref="RaftStreams.IsCopy"/>, so every claim is refused.</summary>
    public bool IsInCopy { get; init; }

    /// <summary>The voters keep no lock for this session, as far as it knows, and no ticket that it has given up.</summary>
    public bool IsEmpty => _held.Count == 0 && _releases.Count == 0 && _tickets.Leaves.Count == 0;

    /// <summary>When <see cref="NextRequest"/> must be called again if nothing else happens.</summary>
    public TimeSpan WakeAt
    {
        get
        {
            TimeSpan send = _inFlight is { } sent ? sent.At + timings.AnswerLimit
                : _hasDueClaims || HasChanges ? _retryAt
                : Max(Min(RenewAt, _abandoned.Count > 0 ? _abandoned.Peek().EndAt : TimeSpan.MaxValue), _retryAt);
            TimeSpan expiry = _held.Count > 0 ? _validUntil : TimeSpan.MaxValue;
            return Min(Min(send, expiry), Min(_scanAt, _repeated.Count > 0 ? _repeatAt : TimeSpan.MaxValue));
        }
    }

    private bool HasChanges => _releases.Count > 0 || _tickets.HasChanges || (_tickets.AreKept && _tooWide.Count > 0);

    private TimeSpan RenewAt => _held.Count > 0 || _tickets.HasPlaces ? _renewAt : TimeSpan.MaxValue;

    public void Acquire(Claim claim, TimeSpan now)
    {
        Advance(now);
        string? refusal = _isClosed ? "the actor system is shutting down"
            : IsInCopy ? "this node is a copy that was restored for reading, or a rehearsal, whose tokens would fence production out"
            : _held.Count + _waitingCount >= maxLocks ? $"this node already holds or waits for {maxLocks} locks, which is the limit"
            : null;
        if (refusal is not null)
        {
            claim.State = ClaimState.Ended;
            claim.Outcome.SetException(NotAcquired(claim, refusal));
            return;
        }

        claim.Begin(now);
        if (!_waiting.TryGetValue(claim.Name, out List<Claim>? claims))
        {
            _waiting[claim.Name] = claims = [];
        }

        claims.Add(claim);
        _waitingCount++;
        _tickets.Issue(claim);
        Examine(claim, now);
    }

    /// <summary>Ends a claim in any state. A waiting one ends with false.</summary>
    /// <returns>True when the voters have confirmed it or there is nothing to release, false when the session was lost first.</returns>
    public Task<bool> Release(Claim claim, TimeSpan now)
    {
        Advance(now);
        _repeated.Remove(claim);
        if (claim.State == ClaimState.Waiting)
        {
            Withdraw(claim);
            claim.Outcome.SetResult(false);
        }
        else if (claim.State != ClaimState.Ended)
        {
            claim.State = ClaimState.Ended;
            _held.Remove(claim.Name);
            _tooWide.Remove(claim);
            QueueRelease(claim.Name);

            // If the next turn is this node's too, one request hands the lock over.
            GiveTurn(claim.Name);
            foreach (Claim next in _waiting.GetValueOrDefault(claim.Name) ?? [])
            {
                (next.NextTry, _hasDueClaims) = (now, true);
            }
        }

        return _releases.TryGetValue(claim.Name, out PendingRelease? release) ? release.Confirmed.Task : Task.FromResult(true);
    }

    public ClaimState StateOf(Claim claim, TimeSpan now)
    {
        Advance(now);
        return claim.State;
    }

    public long? TokenOf(string name, TimeSpan now)
    {
        Advance(now);
        return _held.GetValueOrDefault(name) is { State: ClaimState.Held } claim ? claim.Token : null;
    }

    public LockCounts Count(TimeSpan now)
    {
        Advance(now);
        return new LockCounts(_isClosed ? 0 : _held.Count, _waitingCount, _lostCount);
    }

    public void Wake(WakeUp wakeUp, TimeSpan now)
    {
        Advance(now);
        if (wakeUp.Session == _id)
        {
            TakeTurns(wakeUp.Turns);
        }
    }

    /// <summary>Refuses all waiting and later claims, and tells the holders to stop. Their releases are still sent.</summary>
    public void Close(TimeSpan now)
    {
        Advance(now);
        _isClosed = true;
        _repeated.Clear();
        foreach (Claim claim in _waiting.Values.SelectMany(claims => claims).ToArray())
        {
            Fail(claim, NotAcquired(claim, "the actor system is shutting down"));
        }

        EndHolds(ClaimState.Revoked, "the actor system is shutting down.");
    }

    /// <summary>The callbacks that are due. The caller runs them.</summary>
    public List<Loss> TakeLosses()
    {
        List<Loss> losses = _losses;
        _losses = [];
        return losses;
    }

    /// <summary>What to send now, if anything. Its outcome goes to <see cref="Answered"/> or <see cref="Failed"/>.</summary>
    public LockCommand.Renew? NextRequest(TimeSpan now)
    {
        Advance(now);
        if (_inFlight is not null || now < _retryAt)
        {
            return null;
        }

        // First, because the waiting claims may want its locks.
        if (_abandoned.TryPeek(out (Guid Id, TimeSpan EndAt) old) && now >= old.EndAt)
        {
            _inFlight = new InFlight(new(old.Id, ++_sequence, timings.Timeout, HoldsNothing: true, owner, [], []), [], now);
            return _inFlight.Request;
        }

        (int items, int bytes) = (0, 0);
        string[] releases = [.. _releases.Keys.TakeWhile(Fits)];
        long[] leaves = [.. _tickets.Leaves.TakeWhile(_ => Fits(""))];
        IEnumerable<Claim> wanted = (_hasDueClaims ? DueClaims(now) : []).Concat(_tickets.AreKept ? _tooWide : []);
        Claim[] claims = [.. wanted.TakeWhile(claim => Fits(claim.Name + claim.Scope))];
        Claim[] joins = [.. _tickets.Joins.Except(claims).TakeWhile(claim => Fits(claim.Name))];
        _hasDueClaims = false;
        if (items == 0 && now < RenewAt)
        {
            return null;
        }

        Array.ForEach(releases, name => _releases[name].IsSent = true);
        Array.ForEach(claims, claim => (claim.MayBeGranted, claim.MayBeQueued, claim.HasTurn) = (true, true, false));
        Array.ForEach(joins, claim => claim.MayBeQueued = true);
        LockCommand.Renew request = new(
            _id, ++_sequence, timings.Timeout, HoldsNothing: _held.Count == 0, owner, releases, [.. claims.Select(c => c.Name)])
        {
            Trailer = new RenewTrailer(
                [.. claims.Select(c => new LockTerms(c.Ticket, c.Scope))], [.. joins.Select(c => new QueueJoin(c.Ticket, c.Name))], leaves),
        };
        _inFlight = new InFlight(request, claims, now);
        return request;

        bool Fits(string text) =>
            ++items <= MaxItemsPerRequest && (bytes += LockFormat.Utf8.GetByteCount(text) + ItemOverhead) <= MaxRequestBytes;
    }

    public void Answered(LockCommand.Renew request, RenewResult result, TimeSpan now)
    {
        Advance(now);
        if (_inFlight is not { } sent || !ReferenceEquals(sent.Request, request))
        {
            return;
        }

        (_inFlight, _lastFailure, _scanAt) = (null, null, now);
        switch (result.Status)
        {
            case var _ when request.Session != _id:
                _abandoned.Dequeue();
                break;
            case RenewStatus.Renewed when result.Tokens.Count == sent.Claims.Length:
                Renewed(sent, result, now);
                break;
            case RenewStatus.UnknownSession:
                LoseSession("the voters no longer know this node's session.", now);
                break;
            case RenewStatus.TooManySessions:
                string full = $"the lock stream already serves {LockLimits.Sessions} nodes, which is the limit";
                foreach (Claim claim in sent.Claims.Where(c => c.State == ClaimState.Waiting))
                {
                    Fail(claim, NotAcquired(claim, full));
                }

                // The session does not exist, so it has nothing to release.
                EndReleases(confirmed: true);
                _tickets.Reset();
                break;
            default:
                Retry($"the voters answered {result.Status}", now);
                break;
        }
    }

    public void Failed(LockCommand.Renew request, string reason, TimeSpan now)
    {
        Advance(now);
        if (ReferenceEquals(_inFlight?.Request, request))
        {
            Retry(reason, now);
        }
    }

    private void Advance(TimeSpan now)
    {
        if (_held.Count > 0 && now >= _validUntil)
        {
            string cause = _lastFailure ?? "this process was paused, or the voters did not answer";
            LoseSession($"the session could not be renewed for {timings.Validity.TotalSeconds:0.#} s ({cause}).", now);
        }

        if (_inFlight is { } sent && now >= sent.At + timings.AnswerLimit)
        {
            Retry("the voters did not answer in time", now);
        }

        if (now >= _scanAt)
        {
            _scanAt = TimeSpan.MaxValue;
            foreach (Claim claim in _waiting.Values.SelectMany(claims => claims).ToArray())
            {
                Examine(claim, now);
            }
        }

        if (_repeated.Count > 0 && now >= _repeatAt)
        {
            _repeatAt = now + RepeatLossEvery;
            _losses.AddRange(_repeated.Select(lost => new Loss([lost.Key], lost.Value, IsNews: false)));
        }
    }

    /// <summary>Ends a waiting claim if it can be decided here, and otherwise plans its next step.</summary>
    private void Examine(Claim claim, TimeSpan now)
    {
        claim.ExtendIfWanted(now);
        if (now >= claim.Deadline)
        {
            string cause = _lastFailure ?? "the voters did not answer";
            Fail(claim, new LeaseTimeoutException($"'{claim.Name}' was not acquired within the operation timeout: {cause}"));
            return;
        }

        if (now >= claim.NextTry && claim.IsAllowed?.Invoke() == false)
        {
            claim.NextTry = now + RetryAfter;
        }

        if (!claim.WaitsInQueue && now >= claim.NextTry && _held.ContainsKey(claim.Name))
        {
            Refuse(claim, now);
        }

        if (claim.State == ClaimState.Waiting)
        {
            _hasDueClaims |= claim.IsDue(now);
            _scanAt = Min(_scanAt, claim.IsQueued || now >= claim.NextTry ? claim.Deadline : Min(claim.NextTry, claim.Deadline));
        }
    }

    private IEnumerable<Claim> DueClaims(TimeSpan now) => _waiting
        .Where(name => !_held.ContainsKey(name.Key))
        .Select(name => DueClaim(name.Value, now))
        .OfType<Claim>();

    private static Claim? DueClaim(List<Claim> claims, TimeSpan now)
    {
        Claim? first = claims.Find(claim => claim.WaitsInQueue);
        return claims.Find(claim => (!claim.WaitsInQueue || claim == first) && claim.IsDue(now));
    }

    private void TakeTurns(IReadOnlyList<long> turns)
    {
        foreach (Claim claim in turns.Select(_tickets.Find).OfType<Claim>())
        {
            GiveTurn(claim.Name);
        }
    }

    private void GiveTurn(string name)
    {
        if (_waiting.GetValueOrDefault(name)?.Find(claim => claim.WaitsInQueue) is { } first)
        {
            (first.HasTurn, _hasDueClaims) = (true, true);
        }
    }

    private void Renewed(InFlight sent, RenewResult result, TimeSpan now)
    {
        (_validUntil, _renewAt) = (sent.At + timings.Validity, sent.At + timings.RenewEvery);
        _tickets.Confirm(sent.Request.Trailer!, result.Queues);
        foreach (string name in sent.Request.Releases)
        {
            if (_releases[name] is { IsSent: true } release)
            {
                _releases.Remove(name);
                release.Confirmed.SetResult(true);
            }
        }

        foreach ((Claim claim, long token) in sent.Claims.Zip(result.Tokens).Where(answer => answer.First.State == ClaimState.Waiting))
        {
            if (token == RenewResult.Taken)
            {
                // A claim in the queue must hear its own refusal, which confirms its place.
                Claim[] refused = [.. _waiting[claim.Name].Where(c => c == claim || (!c.WaitsInQueue && c.NextTry <= sent.At))];
                Array.ForEach(refused, other => Refuse(other, now));
            }
            else if (token == RenewResult.TableFull)
            {
                claim.MayBeGranted = false;
                Fail(claim, NotAcquired(claim, TableFull));
            }
            else if (!_releases.ContainsKey(claim.Name))
            {
                (claim.MayBeGranted, claim.MayBeQueued) = (false, false);
                Withdraw(claim);
                (claim.State, claim.Token) = (ClaimState.Held, token);
                _held.Add(claim.Name, claim);
                claim.Outcome.SetResult(true);
            }
        }

        if (result.Queues is not { } queues)
        {
            _tooWide.UnionWith(sent.Claims.Where(claim => claim is { State: ClaimState.Held, Scope.Length: > 0 }));
            return;
        }

        _tooWide.ExceptWith(sent.Claims);
        foreach (Claim claim in queues.Refused.Select(_tickets.Find).OfType<Claim>())
        {
            Fail(claim, NotAcquired(claim, TableFull));
        }

        TakeTurns(queues.Turns);
    }

    private void Refuse(Claim claim, TimeSpan now)
    {
        claim.MayBeGranted = false;
        if (now >= claim.WaitUntil)
        {
            Withdraw(claim);
            claim.Outcome.SetResult(false);
            return;
        }

        claim.Backoff = Min(Max(claim.Backoff * 2, MinBackoff), MaxBackoff);
        claim.NextTry = Min(now + claim.Backoff, claim.WaitUntil);
    }

    private void Fail(Claim claim, LeaseException error)
    {
        Withdraw(claim);
        claim.Outcome.SetException(error);
    }

    private void Withdraw(Claim claim)
    {
        claim.State = ClaimState.Ended;
        List<Claim> claims = _waiting[claim.Name];
        claims.Remove(claim);
        _waitingCount--;
        _tickets.Return(claim);
        _hasDueClaims |= claim.WaitsInQueue && claims.Count > 0;
        if (claims.Count == 0)
        {
            _waiting.Remove(claim.Name);
        }

        // Otherwise this session would keep renewing a lock that nobody here knows about.
        if (claim.MayBeGranted && !_held.ContainsKey(claim.Name))
        {
            QueueRelease(claim.Name);
        }
    }

    private void QueueRelease(string name)
    {
        _releases.TryAdd(name, new PendingRelease());

        // A request in flight may acquire the name again after releasing it.
        _releases[name].IsSent = false;
    }

    private void Retry(string reason, TimeSpan now) => (_inFlight, _lastFailure, _retryAt, _scanAt) = (null, reason, now + RetryAfter, now);

    private void LoseSession(string reason, TimeSpan now)
    {
        EndHolds(ClaimState.Ended, reason);
        _held.Clear();
        _tooWide.Clear();
        _tickets.Reset();
        EndReleases(confirmed: false);
        _abandoned.Enqueue((_id, now + timings.Margin));
        (_id, _inFlight, _scanAt, _repeatAt) = (Guid.NewGuid(), null, now, now + RepeatLossEvery);
    }

    private void EndHolds(ClaimState state, string reason)
    {
        Claim[] untold = [.. _held.Values.Where(claim => claim.State == ClaimState.Held)];
        foreach (Claim claim in _held.Values)
        {
            claim.State = state;
        }

        if (untold.Length > 0)
        {
            LeaseException error = new(reason);
            _lostCount += _isClosed ? 0 : untold.Length;
            _losses.Add(new Loss(untold, error, IsNews: !_isClosed));
            foreach (Claim claim in untold.Where(claim => claim.RepeatsLoss && !_isClosed))
            {
                _repeated.Add(claim, error);
            }
        }
    }

    private void EndReleases(bool confirmed)
    {
        foreach (PendingRelease release in _releases.Values)
        {
            release.Confirmed.SetResult(confirmed);
        }

        _releases.Clear();
    }

    private static LeaseException NotAcquired(Claim claim, string reason) => new($"'{claim.Name}' was not acquired: {reason}.");

    private static TimeSpan Min(TimeSpan a, TimeSpan b) => a < b ? a : b;

    private static TimeSpan Max(TimeSpan a, TimeSpan b) => a > b ? a : b;

    /// <param name="Claims">Whose callbacks are due.</param>
    /// <param name="Reason">What the callbacks get.</param>
    /// <param name="IsNews">False for a repetition and for a shutdown, which are not logged.</param>
    public sealed record Loss(IReadOnlyList<Claim> Claims, LeaseException Reason, bool IsNews);

    private sealed record InFlight(LockCommand.Renew Request, Claim[] Claims, TimeSpan At);

    private sealed class PendingRelease
    {
        public TaskCompletionSource<bool> Confirmed { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public bool IsSent { get; set; }
    }
}
