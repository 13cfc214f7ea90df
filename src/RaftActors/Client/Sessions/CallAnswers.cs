using Akka.Actor;
using RaftActors.Internal.Client.Retries;
using RaftActors.Internal.Scheduling;

namespace RaftActors.Internal.Client.Sessions;

/// <summary>
/// Continues the callers of one actor system whose calls have ended. Calls end one by one, on the threads of any member or connection; all
/// that have ended by its turn share one piece of work. That runs on the consensus thread while the callers' code is fast, and otherwise on
/// the thread pool. Thread-safe.
/// </summary>
internal sealed class CallAnswers : IExtension
{
    private static readonly TimeSpan AllowanceOfEach = TimeSpan.FromMicroseconds(10);

    private readonly Lock _gate = new();
    private readonly Pace _pace = new(TimeProvider.System);
    private Group? _open;

    public static CallAnswers Of(ActorSystem system) => system.WithExtension<CallAnswers, Provider>();

    public void Add(RetryableCall call, object answer)
    {
        Group? created = null;
        lock (_gate)
        {
            (_open ??= created = new Group(this)).Answers.Add((call, answer));
        }

        if (created is not null && !(_pace.IsQuick && WorkScheduler.TryRunHere(created)))
        {
            created.Offload();
        }
    }

    private sealed class Group(CallAnswers owner) : IGuest
    {
        private int _next;

        public List<(RetryableCall Call, object Answer)> Answers { get; } = [];

        public Pace Pace => owner._pace;

        public TimeSpan Allowance => Answers.Count * AllowanceOfEach;

        public void Offload() => ThreadPool.UnsafeQueueUserWorkItem(this, preferLocal: false);

        public void OffloadRemaining() => Offload();

        /// <summary>On a consensus thread.</summary>
        public void Run()
        {
            Close();
            AnswerRest();
        }

        /// <summary>On the thread pool. Another thread takes over the rest if a caller's code blocks.</summary>
        public void Execute()
        {
            Close();
            if (Volatile.Read(ref _next) + 1 < Answers.Count)
            {
                Offload();
            }

            AnswerRest();
        }

        private void Close()
        {
            lock (owner._gate)
            {
                owner._open = owner._open == this ? null : owner._open;
            }
        }

        private void AnswerRest()
        {
            while (Interlocked.Increment(ref _next) - 1 is var i && i < Answers.Count)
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
