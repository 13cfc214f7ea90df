using System.Diagnostics;
using Akka.Actor;
using RaftActors.Internal.Client.Requests;

namespace RaftActors.Internal.Client.Retries;

/// <summary>
/// A caller's request through all its attempts. Its answer is a <see cref="ReadAnswer"/> for a read, and otherwise a
/// <see cref="ProposalAnswer"/>. Any thread may answer or withdraw it; the settable properties belong to the <see cref="RetryEngine"/>.
/// </summary>
internal class RetryableCall(CallKind kind, ReadOnlyMemory<byte> data = default) : ClientRequest
{
    /// <summary>The value of <see cref="_state"/> before the first attempt.</summary>
    private const int Unsent = 0;

    /// <summary>The value of <see cref="_state"/> once an attempt was made, so that the call can no longer be withdrawn.</summary>
    private const int Sent = 1;

    /// <summary>The value of <see cref="_state"/> if the caller gave up before the first attempt, so that none will be made.</summary>
    private const int Withdrawn = 2;

    /// <summary>
    /// <see cref="Unsent"/>, <see cref="Sent"/> or <see cref="Withdrawn"/>. It changes atomically, because the first attempt races with a
    /// cancellation on another thread.
    /// </summary>
    private int _state;

    /// <summary>What the call asks for, which decides how it can be repeated safely.</summary>
    public CallKind Kind => kind;

    /// <summary>True for a query or a read barrier, which changes nothing and can always be repeated.</summary>
    public bool IsRead => kind is CallKind.Query or CallKind.Barrier;

    /// <summary>The encoded command or query; empty for a barrier or a session request.</summary>
    public ReadOnlyMemory<byte> Data => data;

    /// <summary>The proposer's number that is stored with the entry; 0 for none. See <see cref="ProposeOptions.Key"/>.</summary>
    public ulong Key { get; init; }

    /// <summary>For a read: how up to date the state has to be.</summary>
    public ReadConsistency Consistency { get; init; }

    /// <summary>How long a member may hold the call on purpose, as in a long poll. It is added to the timeout of each attempt.</summary>
    public TimeSpan Wait { get; init; }

    /// <summary>
    /// True if the caller would only send the call again after a timeout. An answer that is still arriving may then outlast the deadline.
    /// </summary>
    public bool IsRepeatedOnTimeout { get; init; }

    /// <summary>
    /// True for a query that the application's code answers. That code can kill a member's process, so such a query fails once two members
    /// have lost their connection while they had it.
    /// </summary>
    public bool RunsHandler { get; init; }

    /// <summary>
    /// What a <see cref="CallKind.Session"/> call asks for: to open, keep alive or close a session. Null for other calls.
    /// </summary>
    public SessionRequest? Request { get; init; }

    /// <summary>
    /// The trace span that the call's attempts belong to. It is stored because they begin on other threads, where it is not the current
    /// one.
    /// </summary>
    public ActivityContext Span { get; init; }

    /// <summary>For a command of an explicit session: the run of a job that has made it, whose fence each attempt has to pass.</summary>
    public JobRun? Job { get; init; }

    /// <summary>
    /// True if the sender can give this command an idempotency key, by which members recognize its repetitions, so that it need not wait
    /// for a session to be opened.
    /// </summary>
    public bool MayUseKey { get; set; }

    /// <summary>True if all attempts of this command carry one idempotency key, instead of a session's serial.</summary>
    public bool UsesKey { get; set; }

    /// <summary>
    /// The command wrapped with its idempotency key. The sender creates it for the first attempt, so that all attempts carry the same key.
    /// </summary>
    public byte[]? Keyed { get; set; }

    /// <summary>The attempt that is in flight; null while the call waits, and after it has ended.</summary>
    public Attempt? Attempt { get; set; }

    /// <summary>
    /// The query that a remote member may be running for this call, which is cancelled if the call ends first; null if there is none. The
    /// sender sets it.
    /// </summary>
    public IRemoteQuery? Remote { get; set; }

    /// <summary>
    /// When the latest attempt began. It tells how much of its timeout a failed attempt has used, and whether it began before the latest
    /// election.
    /// </summary>
    public TimeSpan SentAt { get; set; }

    /// <summary>
    /// The session and serial number by which members recognize repetitions of this command. Assigned when it leaves the queue.
    /// </summary>
    public SessionSerial Serial { get; set; }

    /// <summary>True once an attempt that has ended may have reached a log. The caller can then no longer be told "not applied".</summary>
    public bool IsUncertain { get; set; }

    /// <summary>
    /// The most telling answer that a member has given so far, which explains a timeout to the caller; null if there is none.
    /// </summary>
    public object? LastAnswer { get; set; }

    /// <summary>The timeout of the next attempt. It starts at the policy's value, and doubles when members are slow.</summary>
    public TimeSpan AttemptTimeout { get; set; }

    /// <summary>The wait before the next delayed retry. It doubles each time, up to the policy's limit.</summary>
    public TimeSpan Backoff { get; set; }

    /// <summary>
    /// The number of immediate retries since the last backoff. They are limited, because two members may each name the other as the leader.
    /// </summary>
    public int Hops { get; set; }

    /// <summary>
    /// The number of consecutive attempts that got no answer. Once every member has been silent in turn, they are taken to be slow, and the
    /// attempts get more time.
    /// </summary>
    public int Silences { get; set; }

    /// <summary>
    /// The members that this read is not sent to again, each with its final refusal, or with null if it failed only temporarily. Null until
    /// a member has refused the read for good.
    /// </summary>
    public Dictionary<Address, ReadFailed?>? Excluded { get; set; }

    /// <summary>
    /// For a query that <see cref="RunsHandler"/>: the members that may have started it and have given no result, each with whether its
    /// connection was lost afterwards. Null while there is none. The query fails after two such losses, because it may be killing the
    /// members.
    /// </summary>
    public Dictionary<Address, bool>? Unfinished { get; set; }

    /// <summary>
    /// The command's position in the order of arrival. A command that has to wait for a new session keeps its place by it.
    /// </summary>
    public long Ticket { get; set; }

    /// <summary>
    /// The call's linked-list node in the <see cref="CommandQueue"/>: in the list of waiting commands, or in that of a session's commands
    /// in flight.
    /// </summary>
    public LinkedListNode<RetryableCall> Node => field ??= new(this);

    /// <summary>Marks the call as sent, before every attempt. Returns false if the caller has withdrawn it.</summary>
    public bool TrySend() => Interlocked.CompareExchange(ref _state, Sent, Unsent) != Withdrawn;

    /// <summary>Withdraws the call if no attempt was made yet, so that none will be. Returns false if it is too late for that.</summary>
    public bool TryWithdraw() => Interlocked.CompareExchange(ref _state, Withdrawn, Unsent) != Sent;

    /// <summary>
    /// Gives the caller this answer, unless it has one already, and cancels the query that a remote member may still be running.
    /// Thread-safe.
    /// </summary>
    public void Answer(object answer)
    {
        if (Claim())
        {
            Remote?.Cancel();
            Deliver(answer);
        }
    }

    /// <summary>
    /// Fails a call that no engine will finish. A write that was never sent is refused. Otherwise its outcome is unknown, because only the
    /// engine knows what became of the attempts.
    /// </summary>
    public override void Abandon(string reason, RefusalCode code)
    {
        if (IsRead)
        {
            Answer(PendingRead.Refusal(reason, code, NodeId.None));
            return;
        }

        bool isWithdrawn = TryWithdraw();
        Answer(isWithdrawn ? new ProposalRefused(code, reason) : new OutcomeUnknown(reason));
    }

    /// <summary>Fails the call as timed out without asking the engine; see <see cref="Abandon"/>.</summary>
    public override void TimeOut() => Abandon("the request timed out", RefusalCode.Cancelled);

    /// <summary>Refuses the call because too many are open.</summary>
    public override void Overload(string reason) => Answer(OverloadAnswer(reason));

    /// <summary>Creates the answer that says "too many calls are open", in the form for a read or for a write.</summary>
    public object OverloadAnswer(string reason) => IsRead ? new ReadFailed(reason, NodeId.None, CanRetry: true) : new Overloaded(reason);

    /// <summary>
    /// Passes the answer to the caller. The base class does nothing: it serves for internal calls, whose outcomes the engine's owner
    /// handles.
    /// </summary>
    protected virtual void Deliver(object answer)
    {
    }
}
