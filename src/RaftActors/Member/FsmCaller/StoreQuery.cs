using System.Diagnostics;
using RaftActors.Internal.Client.Requests;
using RaftActors.Internal.Diagnostics;
using RaftActors.Internal.Members.FsmCaller.Inspection;
using RaftActors.Internal.Members.FsmCaller.Stores;
using RaftActors.Internal.Values;

namespace RaftActors.Internal.Members.FsmCaller;

/// <summary>
/// One execution of a query's handler on a store: on the mailbox's thread between commands, concurrently with them, or first the one and
/// then the other. It measures real time, not the scheduler's, because it decides about real threads. Short queries reuse the instance.
/// </summary>
internal sealed class StoreQuery(StoreQueries owner, GuardedMachine machine) : IRunningQuery
{
    /// <summary>
    /// About how long a query may block commands while no read view is available for it. After that it is interrupted, with a retryable
    /// error.
    /// </summary>
    public static readonly TimeSpan RefuseAfter = TimeSpan.FromMilliseconds(500);

    /// <summary>
    /// How long a query runs on the mailbox's thread before it first tries to switch to a read view, so that commands can continue.
    /// </summary>
    private static readonly TimeSpan MoveAfter = 2 * QueryProfile.Long;

    /// <summary>
    /// The names of types and members with which the answer is encoded, so that the application's previous build can read it during a
    /// deployment; null for this build's own. Captured at <see cref="Begin"/>, because commands may change it while the query runs.
    /// </summary>
    private FinalizedForm? _form;

    /// <summary>The applied index at <see cref="Begin"/>: the state that the query sees, and that its answer names.</summary>
    private LogIndex _applied;

    /// <summary>The leader that the member knew at <see cref="Begin"/>, which a failure names as a hint.</summary>
    private NodeId _leader;

    /// <summary>The <see cref="Stopwatch"/> timestamp of <see cref="Begin"/>.</summary>
    private long _start;

    /// <summary>
    /// The id of the thread that ran the mailbox at <see cref="Begin"/>. A query that turns out long keeps that thread while the mailbox
    /// continues on another, so only a call on that thread may begin this switch.
    /// </summary>
    private int _thread;

    /// <summary>
    /// The running time at which a query that blocks commands next tries to switch to a read view of the store, so that they can continue.
    /// It doubles after each failed try.
    /// </summary>
    private TimeSpan _moveAt;

    /// <summary>The failure that the caller gets once the query has been told to stop; null until then.</summary>
    private ReadFailed? _interrupted;

    /// <summary>True once a background query has finished. Volatile, because its own thread writes it and the mailbox reads it.</summary>
    private volatile bool _hasEnded;

    /// <summary>The read whose query this runs. Set from <see cref="Begin"/> until <see cref="Complete"/>.</summary>
    public PendingRead Read { get; private set; } = null!;

    /// <summary>What is known about this type of query, such as how long it took last.</summary>
    public QueryProfile Profile { get; private set; } = null!;

    /// <summary>The read view of the store that lets the query run concurrently with commands; null while it has none.</summary>
    public IStoreView? View { get; set; }

    /// <summary>
    /// True once the query runs concurrently with the mailbox. Its thread must then touch nothing that belongs to the mailbox.
    /// </summary>
    public bool IsBeside { get; set; }

    /// <summary>Set by a background query's thread when it has finished, so that the mailbox removes it from the running ones.</summary>
    public bool HasEnded { get => _hasEnded; set => _hasEnded = value; }

    /// <summary>The real time since <see cref="Begin"/>.</summary>
    public TimeSpan Elapsed => Stopwatch.GetElapsedTime(_start);

    /// <summary>
    /// Prepares this instance for a new query, and captures what its answer needs from the state machine. Called on the mailbox's thread.
    /// </summary>
    public void Begin(PendingRead read, QueryProfile profile)
    {
        Read = read;
        Profile = profile;
        _interrupted = null;
        _moveAt = MoveAfter;
        _start = Stopwatch.GetTimestamp();
        _form = machine.Typed!.Finalized.Form;
        _applied = machine.Applied;
        _leader = machine.Leadership.Now.Leader;
        _thread = Environment.CurrentManagedThreadId;
    }

    /// <summary>
    /// Runs the handler on this thread, records how long it took, and returns the answer. An exception, an interruption or a failure of the
    /// read view gives a <see cref="ReadFailed"/>.
    /// </summary>
    public ReadAnswer Run(object query)
    {
        long start = IsBeside ? Stopwatch.GetTimestamp() : _start;
        ReadAnswer answer;
        try
        {
            answer = new ReadCompleted(machine.Typed!.Answer(query, _form), _applied);
        }
        catch (Exception e)
        {
            answer = new ReadFailed(
                $"the query failed: {(IsBeside ? e.FullMessage() : machine.Explain(e))}", _leader, StorageTrouble.IsFull(e));
        }

        Profile.OnRun(Stopwatch.GetElapsedTime(start));

        // A handler that has caught the interruption returns only a part of its result, which must not reach the caller.
        if (_interrupted is not null)
        {
            return _interrupted;
        }

        return View?.Failure is { } failure ? Interrupted(failure.Message, canRetry: true) : answer;
    }

    /// <summary>
    /// Stores the answer of a query that has stayed on the mailbox's thread, to be delivered with its batch. The read is then released, so
    /// that this reused object does not keep its answer in memory.
    /// </summary>
    public void Complete(ReadAnswer answer)
    {
        Read.AnswerForLater(answer);
        Read = null!;
    }

    /// <summary>
    /// Asked by the store while the query runs: true if it should be interrupted. That is so if its caller has gone, if it could get no
    /// read view for too long, or if it seems endless in a simulation.
    /// </summary>
    public bool MustStop(bool seemsEndless)
    {
        if (_interrupted is not null)
        {
            return true;
        }

        if (Read.IsCallerGone)
        {
            _interrupted = Interrupted("its caller has gone", canRetry: false);
        }
        else if (seemsEndless && !owner.HasThreads)
        {
            // Virtual time stands still while a query runs, so its timeout would never come.
            _interrupted = Interrupted("it has exceeded MaxCommandSteps in virtual time", canRetry: false);
        }

        return _interrupted is not null;
    }

    /// <summary>
    /// Asked by the store while the query runs: returns a read view to continue in, once the query has blocked commands for too long;
    /// otherwise null. A query that can get no view for <see cref="RefuseAfter"/> is interrupted.
    /// </summary>
    public IStoreView? TryBeginMove()
    {
        bool mayMove = View is null && Profile.WhyInTurn is null && owner.HasThreads;
        if (!mayMove || Elapsed < _moveAt || _thread != Environment.CurrentManagedThreadId)
        {
            return null;
        }

        if (owner.TryOpenView(this) is { } whyNot)
        {
            if (_moveAt > RefuseAfter)
            {
                _interrupted ??= Interrupted(whyNot, canRetry: true);
            }

            _moveAt *= 2;
        }

        return View;
    }

    /// <summary>
    /// Called by the store once the query reads only its view. Records that this type of query is long, and lets the mailbox continue on
    /// another thread.
    /// </summary>
    public void OnMoved()
    {
        Profile.OnRun(Elapsed);
        owner.OnMoved(this);
    }

    /// <summary>Creates the answer for a query that was stopped early, with the reason and the leader as a hint for the client.</summary>
    private ReadFailed Interrupted(string why, bool canRetry) => new($"the query was interrupted: {why}", _leader, canRetry);
}
