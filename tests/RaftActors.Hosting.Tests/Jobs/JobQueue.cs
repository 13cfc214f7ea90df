namespace RaftActors.Hosting.Tests.Jobs;

// The application of bfc5b92-jobs.tar.gz after one deployment, which has changed only the declaration of Enqueue.

public interface IQueueCommand;

[FormerName("Enqueue")]
public sealed record Submit([FormerName("Payload")] string Body, int MaxAttempts = 3, int DelaySeconds = 0, string? Note = null)
    : IQueueCommand, ICommand<long>;

public sealed record Lease(string Worker, int Seconds) : IQueueCommand, ICommand<Job?>;
public sealed record Ack(long Id, string Token) : IQueueCommand, ICommand<bool>;
public sealed record Nack(long Id, string Token, string Error) : IQueueCommand, ICommand<Job>;
public sealed record Redrive(long Id) : IQueueCommand, ICommand<Job>;
public sealed record Published(long Index) : IQueueCommand, ICommand<bool>;

// Sent only by timers. They have no result, but must declare one.
public sealed record LeaseExpired(long Id) : IQueueCommand, ICommand<bool>;
public sealed record Wake(long Id) : IQueueCommand, ICommand<bool>;

// Changes nothing. A subscription sees commands and not their results, so this zero-delay timer is how the outbox learns of a death.
public sealed record Died(long Id, string Payload, string? Error) : IQueueCommand, ICommand<bool>;

public sealed record GetStats : IQuery<Stats>;
public sealed record GetJobs(JobState? State) : IQuery<Job[]>;

public enum JobState { Ready, Waiting, Leased, Dead }

public sealed record Job(long Id, string Payload, int MaxAttempts, DateTimeOffset EnqueuedAt, JobState State,
    int Attempts = 0, string? Token = null, DateTimeOffset? Due = null, string? Error = null);

public sealed record Stats(long Enqueued, long Acked, int Ready, int Waiting, int Leased, int Dead, long Published);

public sealed record QueueState(SortedDictionary<long, Job> Jobs, long LastId, long Acked, long Published);

/// <summary>The queue of one tenant.</summary>
public sealed class JobQueue : IStateMachine<IQueueCommand>, ISnapshotOf<QueueState>,
    ITimedApply<Submit, long>, ITimedApply<Lease, Job?>, ITimedApply<Ack, bool>, ITimedApply<Nack, Job>, ITimedApply<LeaseExpired, bool>,
    IApply<Wake, bool>, IApply<Redrive, Job>, IApply<Died, bool>, IApply<Published, bool>,
    IAnswer<GetStats, Stats>, IAnswer<GetJobs, Job[]>
{
    private SortedDictionary<long, Job> _jobs = [];
    private SortedSet<long> _ready = [];
    private long _lastId, _acked, _published;

    public long Apply(Submit command, IApplyContext context)
    {
        Job job = new(_lastId + 1, command.Body, command.MaxAttempts, context.Now, JobState.Ready);
        Put(command.DelaySeconds > 0 ? Delay(job, TimeSpan.FromSeconds(command.DelaySeconds), context) : job);
        return ++_lastId;
    }

    public Job? Apply(Lease command, IApplyContext context)
    {
        if (_ready.Count == 0)
        {
            return null;
        }

        Job job = _jobs[_ready.Min];
        DateTimeOffset due = context.Now.AddSeconds(command.Seconds);
        context.Schedule($"job/{job.Id}", new LeaseExpired(job.Id), due);
        string token = $"{command.Worker}-{job.Id}-{job.Attempts + 1}";
        return Put(job with { State = JobState.Leased, Attempts = job.Attempts + 1, Token = token, Due = due });
    }

    public bool Apply(Ack command, IApplyContext context)
    {
        Job job = Held(command.Id, command.Token, context);
        context.Cancel($"job/{job.Id}");
        _acked++;
        return _jobs.Remove(job.Id);
    }

    public Job Apply(Nack command, IApplyContext context) => Fail(Held(command.Id, command.Token, context), command.Error, context);

    public bool Apply(LeaseExpired command, IApplyContext context) => Fail(_jobs[command.Id], "lease expired", context) is not null;

    public bool Apply(Wake command) => Put(_jobs[command.Id] with { State = JobState.Ready, Due = null }) is not null;

    public Job Apply(Redrive command) => _jobs.GetValueOrDefault(command.Id) is { State: JobState.Dead } job
        ? Put(job with { State = JobState.Ready, Attempts = 0 })
        : throw new CommandRejectedException($"Job {command.Id} is not a dead letter.");

    public bool Apply(Died command) => true;

    public bool Apply(Published command) => (_published = Math.Max(_published, command.Index)) == command.Index;

    public Stats Answer(GetStats query) =>
        new(_lastId, _acked, _ready.Count, Count(JobState.Waiting), Count(JobState.Leased), Count(JobState.Dead), _published);

    public Job[] Answer(GetJobs query) => [.. _jobs.Values.Where(job => query.State is null || job.State == query.State).Take(1000)];

    public QueueState Save() => new(_jobs, _lastId, _acked, _published);

    public void Load(QueueState state)
    {
        (_jobs, _lastId, _acked, _published) = state;
        _ready = [.. _jobs.Values.Where(job => job.State == JobState.Ready).Select(job => job.Id)];
    }

    private int Count(JobState state) => _jobs.Values.Count(job => job.State == state);

    private Job Held(long id, string token, IApplyContext context) =>
        _jobs.GetValueOrDefault(id) is { State: JobState.Leased } job && job.Token == token && context.Now < job.Due
            ? job
            : throw new CommandRejectedException($"The lease on job {id} is not held.");

    private Job Fail(Job job, string error, IApplyContext context)
    {
        job = job with { Token = null, Due = null, Error = error };
        if (job.Attempts < job.MaxAttempts)
        {
            return Put(Delay(job, Backoff(job), context));
        }

        context.Cancel($"job/{job.Id}");
        context.Schedule($"died/{job.Id}", new Died(job.Id, job.Payload, error), TimeSpan.Zero);
        return Put(job with { State = JobState.Dead });
    }

    private static TimeSpan Backoff(Job job) => TimeSpan.FromSeconds(Math.Min(Math.Pow(2, job.Attempts - 1), 600));

    private static Job Delay(Job job, TimeSpan by, IApplyContext context)
    {
        context.Schedule($"job/{job.Id}", new Wake(job.Id), by);
        return job with { State = JobState.Waiting, Due = context.Now + by };
    }

    private Job Put(Job job)
    {
        _ = job.State == JobState.Ready ? _ready.Add(job.Id) : _ready.Remove(job.Id);
        return _jobs[job.Id] = job;
    }
}
