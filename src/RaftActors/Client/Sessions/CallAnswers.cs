using Akka.Actor;
using RaftActors.Internal.Client.Retries;
using RaftActors.Internal.Scheduling;

namespace RaftActors.Internal.Client.Sessions;

/// <summary>
/// Runs the continuations of one actor system's callers whose calls have ended. Calls end one by one, on the threads of any member or
/// connection; all that end before the work starts share one work item. That runs on the consensus thread while the callers' code is fast,
/// and otherwise on the thread pool. Thread-safe.
/// </summary>
internal sealed class CallAnswers : IExtension
{
    /// <summary>How long one caller's continuation may take on a consensus thread and still count as fast.</summary>
    private static readonly TimeSpan AllowanceOfEach = TimeSpan.FromMicroseconds(10);

    private readonly Lock _gate = new();

    /// <summary>Remembers whether the callers' continuations have been fast enough to run on a consensus thread.</summary>
    private readonly Pace _pace = new(TimeProvider.System);

    /// <summary>
    /// The work item for delivering answers that is scheduled but has not started, so that further answers can join it; null if there is
    /// none.
    /// </summary>
    private Group? _openGroup;

    public static CallAnswers Of(ActorSystem system) => system.WithExtension<CallAnswers, Provider>();

    /// <summary>
    /// Queues a call's final answer for delivery. Answers that are queued before their delivery starts form a group, which its first answer
    /// schedules: on this thread if it is a consensus thread and callers have been fast, and otherwise on the thread pool.
    /// </summary>
    public void Add(RetryableCall call, object answer)
    {
        Group? created = null;
        lock (_gate)
        {
            if (_openGroup is null)
            {
                created = new Group(this);
                _openGroup = created;
            }

            _openGroup.Answers.Add((call, answer));
        }

        if (created is null)
        {
            return;
        }

        bool runsOnThisThread = _pace.IsQuick && WorkScheduler.TryRunHere(created);
        if (!runsOnThisThread)
        {
            created.Offload();
        }
    }

    /// <summary>One work item that delivers a number of answers, and so runs their callers' continuations.</summary>
    private sealed class Group(CallAnswers owner) : IGuest
    {
        /// <summary>
        /// The index of the next answer to deliver. It is incremented atomically, because several threads may deliver one group.
        /// </summary>
        private int _next;

        /// <summary>The calls of this group with their final answers. None is added once the group has started.</summary>
        public List<(RetryableCall Call, object Answer)> Answers { get; } = [];

        /// <summary>
        /// Where the scheduler records how long the callers' continuations take, which decides whether they may run on a consensus thread.
        /// </summary>
        public Pace Pace => owner._pace;

        /// <summary>How long the whole group may take on a consensus thread and still count as fast.</summary>
        public TimeSpan Allowance => Answers.Count * AllowanceOfEach;

        /// <summary>Queues this group on the thread pool.</summary>
        public void Offload() => ThreadPool.UnsafeQueueUserWorkItem(this, preferLocal: false);

        /// <summary>Lets the thread pool deliver the answers that no thread has taken yet.</summary>
        public void OffloadRemaining() => Offload();

        /// <summary>Delivers the group's answers on a consensus thread.</summary>
        public void Run()
        {
            StopCollecting();
            AnswerRest();
        }

        /// <summary>
        /// Delivers the group's answers on the thread pool. If more than one is left, the group is first queued again, so that another
        /// thread takes over the rest if a caller's code blocks.
        /// </summary>
        public void Execute()
        {
            StopCollecting();
            if (Volatile.Read(ref _next) + 1 < Answers.Count)
            {
                Offload();
            }

            AnswerRest();
        }

        /// <summary>Ends the adding of answers to this group. Later answers start a new one.</summary>
        private void StopCollecting()
        {
            lock (owner._gate)
            {
                if (owner._openGroup == this)
                {
                    owner._openGroup = null;
                }
            }
        }

        /// <summary>Delivers answers until none is left. Each is claimed atomically, so several threads may run this at once.</summary>
        private void AnswerRest()
        {
            for (int i = Interlocked.Increment(ref _next) - 1; i < Answers.Count; i = Interlocked.Increment(ref _next) - 1)
            {
                Answers[i].Call.Answer(Answers[i].Answer);
            }
        }
    }

    private sealed class Provider : ExtensionIdProvider<CallAnswers>
    {
        public override CallAnswers CreateExtension(ExtendedActorSystem system) => new();
    }
}
