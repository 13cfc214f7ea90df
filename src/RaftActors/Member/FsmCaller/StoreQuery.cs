using System.Diagnostics;
using RaftActors.Internal.Client.Requests;
using RaftActors.Internal.Diagnostics;
using RaftActors.Internal.Members.FsmCaller.Inspection;
using RaftActors.Internal.Members.FsmCaller.Stores;
using RaftActors.Internal.Values;

namespace RaftActors.Internal.Members.FsmCaller;

/// <summary>
/// The one run of a query's handler: in turn with the commands, beside them, or first one and then the other. It goes by the machine's
/// clock, because it shares out this machine's threads. Short queries reuse the instance.
/// </summary>
internal sealed class StoreQuery(StoreQueries owner, GuardedMachine machine) : IRunningQuery
{
    /// <summary>How long it may hold up the commands if no view can be had.</summary>
    public static readonly TimeSpan RefuseAfter = TimeSpan.FromMilliseconds(500);

    private static readonly TimeSpan MoveAfter = 2 * QueryProfile.Long;

    private FinalizedForm? _form;
    private LogIndex _applied;
    private NodeId _leader;
    private long _start;
    private int _thread;
    private TimeSpan _moveAt;
    private ReadFailed? _interrupted;
    private volatile bool _hasEnded;

    public PendingRead Read { get; private set; } = null!;

    public QueryProfile Profile { get; private set; } = null!;

    public IStoreView? View { get; set; }

    /// <summary>The mailbox has gone on without it, so its thread may touch nothing that belongs to the mailbox.</summary>
    public bool IsBeside { get; set; }

    public bool HasEnded { get => _hasEnded; set => _hasEnded = value; }

    public TimeSpan Elapsed => Stopwatch.GetElapsedTime(_start);

    public void Begin(PendingRead read, QueryProfile profile)
    {
        (Read, Profile, _interrupted, _moveAt, _start) = (read, profile, null, MoveAfter, Stopwatch.GetTimestamp());
        (_form, _applied, _leader) = (machine.Typed!.Finalized.Form, machine.Applied, machine.Leadership.Now.Leader);
        _thread = Environment.CurrentManagedThreadId;
    }

    public ReadAnswer Run(object query)
    {
        long start = IsBeside ? Stopwatch.GetTimestamp() : _start;
        ReadAnswer answer;
        try
        {
            answer = new ReadCompleted(machine.Typed!.Answer(query, Read.Request.Span, _form), _applied);
        }
        catch (Exception e)
        {
            answer = new ReadFailed(
                $"the query failed: {(IsBeside ? e.FullMessage() : machine.Explain(e))}", _leader, StorageTrouble.IsFull(e));
        }

        Profile.OnRun(Stopwatch.GetElapsedTime(start));

        // A handler that has caught the interruption returns a part of its result.
        return _interrupted ?? (View?.Failure is { } failure ? Interrupted(failure.Message, canRetry: true) : answer);
    }

    /// <summary>Answers in turn. An idle stream must not hold on to its last answer.</summary>
    public void Complete(ReadAnswer answer)
    {
        Read.AnswerForLater(answer);
        Read = null!;
    }

    public bool MustStop(bool seemsEndless)
    {
        // Virtual time stands still while a query runs, so its timeout would never come.
        _interrupted ??= Read.IsCallerGone ? Interrupted("its caller has gone", canRetry: false)
            : seemsEndless && !owner.HasThreads ? Interrupted("it has exceeded MaxCommandSteps in virtual time", canRetry: false)
            : null;
        return _interrupted is not null;
    }

    public IStoreView? TryBeginMove()
    {
        if (View is not null || Profile.WhyInTurn is not null || !owner.HasThreads || Elapsed < _moveAt
            || _thread != Environment.CurrentManagedThreadId)
        {
            return null;
        }

        if (owner.TryOpenView(this) is { } whyNot)
        {
            _interrupted ??= _moveAt > RefuseAfter ? Interrupted(whyNot, canRetry: true) : null;
            _moveAt *= 2;
        }

        return View;
    }

    public void OnMoved()
    {
        Profile.OnRun(Elapsed);
        owner.OnMoved(this);
    }

    private ReadFailed Interrupted(string why, bool canRetry) => new($"the query was interrupted: {why}", _leader, canRetry);
}
