using System.Diagnostics.CodeAnalysis;
using RaftActors.Features.Jobs;

namespace RaftActors.Internal.Client.Requests;

/// <summary>
/// One run of a job, such as a leader service, and the fence of its writes. They are recognized by their asynchronous flow, so the
/// application passes no token around. Thread-safe.
/// </summary>
/// <remarks>
/// A write to the job's own stream enters the log only in <see cref="GrantedTerm"/>, which the leader's core checks. Another stream cannot
/// check that, so a write to one is sent only after a quorum has confirmed the term.
/// </remarks>
[SuppressMessage("Design", "CA1001", Justification = "The source has no timer, and the job may keep its token.")]
internal sealed class JobRun(RaftStream stream, string job, Term term) : IJobRun
{
    /// <summary>
    /// How long the tasks that a revoked run has left behind stay fenced after it has returned. One that lives longer is a timer or a loop
    /// of the whole process, which the run has only happened to start, as by resolving a singleton.
    /// </summary>
    private static readonly TimeSpan LeftoverTime = TimeSpan.FromMinutes(1);

    private static readonly AsyncLocal<JobRun?> Flow = new();

    private readonly Lock _gate = new();
    private readonly CancellationTokenSource _cancellation = new();
    private readonly TaskCompletionSource _returned = new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <summary>Completed and replaced when the run is extended, revoked or ended.</summary>
    private TaskCompletionSource _changed = new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <summary>Completes when the latest write to another stream is sent or refused. Such writes keep their order.</summary>
    private Task _sentElsewhere = Task.CompletedTask;

    private long _grantedTerm = term.Value;
    private long _inDoubtIn;
    private long _returnedAtTicks = long.MaxValue;
    private int _openWrites;
    private volatile bool _isRevoked;
    private volatile bool _hasEnded;

    /// <summary>True once the run has deleted its own stream. It then has no successor, and needs no fence.</summary>
    private volatile bool _hasDeletedStream;

    /// <summary>The run that the current asynchronous flow belongs to; null for none.</summary>
    public static JobRun? Current => Flow.Value;

    public RaftStream Stream => stream;

    /// <summary>The term in which the run has begun.</summary>
    public Term Term { get; } = term;

    /// <summary>Cancelled when the run is to end.</summary>
    public CancellationToken Cancellation => _cancellation.Token;

    /// <summary>The latest term whose leader has let the run write.</summary>
    public Term GrantedTerm => new(Volatile.Read(ref _grantedTerm));

    public Term WritesIn => _isRevoked ? Term.Zero : GrantedTerm;

    public Term InDoubtIn => new(Volatile.Read(ref _inDoubtIn));

    /// <summary>Completes when the application's code has returned.</summary>
    public Task Returned => _returned.Task;

    public bool HasReturned => Returned.IsCompleted;

    /// <summary>True once its member no longer counts it as a run. Its code may be running all the same, if it is revoked.</summary>
    public bool HasEnded => _hasEnded;

    /// <summary>The answer to each write of a revoked run; null while it is not revoked.</summary>
    public ProposalRefused? Refusal => _isRevoked && !HasNoFence
        ? new(RefusalCode.TermChanged, $"the write comes from a run of {job} that has been replaced, or has not ended in time")
        : null;

    private bool HasNoFence => _hasDeletedStream
        || (_hasEnded && (!_isRevoked || stream.Clock.Now.Ticks - Volatile.Read(ref _returnedAtTicks) > LeftoverTime.Ticks));

    /// <summary>Submits a write of the application, behind the fence of the run that makes it, if any.</summary>
    public static void Submit(PendingProposal proposal, StreamLink link)
    {
        if (Current is not { } run || run.HasNoFence)
        {
            link.Gate.Submit(proposal);
        }
        else if (run.TryAdmit(proposal, link) && link.Gate.TryCount(proposal))
        {
            run.Send(proposal, link);
        }
    }

    /// <summary>Makes the calling asynchronous method, and all that it starts, part of this run.</summary>
    public void Enter() => Flow.Value = this;

    public void OnDeleted(StreamId deleted) => _hasDeletedStream |= deleted == stream.Id;

    public void OnReturned()
    {
        Volatile.Write(ref _returnedAtTicks, stream.Clock.Now.Ticks);
        _returned.TrySetResult();
    }

    // The application's callbacks run on the thread pool.
    public void Cancel() => _ = _cancellation.CancelAsync();

    public void Extend(Term term)
    {
        Volatile.Write(ref _grantedTerm, term.Value);
        AnnounceChange();
    }

    public void Revoke()
    {
        _isRevoked = true;
        AnnounceChange();
    }

    /// <remarks>Tasks that a run leaves behind are no longer fenced once it has ended; if it was revoked, a minute later.</remarks>
    public bool TryEnd()
    {
        lock (_gate)
        {
            _hasEnded |= _openWrites == 0;
            AnnounceChange();
            return _hasEnded;
        }
    }

    /// <summary>Ends the run at once, because its member has stopped.</summary>
    public void Abandon()
    {
        Revoke();
        _hasEnded = true;
        Cancel();
    }

    /// <summary>Refuses a write if the run is revoked, and returns false. Otherwise marks it, if it is for the job's own stream.</summary>
    public bool TryAdmit(PendingProposal proposal, StreamLink link)
    {
        ProposalRefused? refusal;
        lock (_gate)
        {
            refusal = Refusal;
            if (refusal is null && !_hasEnded && link == stream.Link)
            {
                _openWrites++;
                link.Status.Work.Jobs.CountWrites(1);
                proposal.Job = this;
            }
        }

        if (refusal is not null)
        {
            proposal.Answer(refusal);
        }

        return refusal is null;
    }

    /// <summary>Called once for each write that <see cref="TryAdmit"/> has marked. The failure is null for a success.</summary>
    public void OnAnswered(ProposalAnswer? failure)
    {
        lock (_gate)
        {
            if (failure is OutcomeUnknown)
            {
                Volatile.Write(ref _inDoubtIn, GrantedTerm.Value);
            }

            _openWrites--;
            stream.Link.Status.Work.Jobs.CountWrites(-1);
        }
    }

    private void Send(PendingProposal proposal, StreamLink link)
    {
        if (link == stream.Link)
        {
            link.Gate.SendUncounted(proposal);
            return;
        }

        Task<ProposalAnswer?> objection = FindObjectionAsync(proposal.Deadline);
        lock (_gate)
        {
            _sentElsewhere = SendElsewhereAsync(_sentElsewhere, objection, proposal, link);
        }
    }

    private static async Task SendElsewhereAsync(Task previous, Task<ProposalAnswer?> objection, PendingProposal proposal, StreamLink link)
    {
        await previous.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (await objection.ConfigureAwait(false) is { } answer)
        {
            proposal.Answer(answer);
        }
        else
        {
            link.Gate.SendUncounted(proposal);
        }
    }

    /// <summary>Null if the run has had the job at some moment after this call. A process that was paused learns otherwise here.</summary>
    private async Task<ProposalAnswer?> FindObjectionAsync(TimeSpan deadline)
    {
        TimeSpan timeout = TimeSpan.FromMilliseconds(Math.Clamp((deadline - stream.Clock.Now).TotalMilliseconds, 1, int.MaxValue));
        ReadAnswer barrier = await stream.ReadAsync(default, isBarrier: true, ReadConsistency.Linearizable, timeout, CancellationToken.None)
            .ConfigureAwait(false);
        while (true)
        {
            Task changed = Volatile.Read(ref _changed).Task;
            if (Refusal is { } refusal)
            {
                return refusal;
            }

            if (barrier is ReadFailed failed)
            {
                return new NotLeader(NodeId.None, null) { Reason = $"it is not certain that this node still runs {job}: {failed.Reason}" };
            }

            if (_hasEnded || stream.Link.Status.Leader?.Term == GrantedTerm)
            {
                return null;
            }

            // The term is over, so the run is cancelled. It is soon extended or revoked.
            await changed.ConfigureAwait(false);
        }
    }

    private void AnnounceChange() =>
        Interlocked.Exchange(ref _changed, new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously)).SetResult();
}
