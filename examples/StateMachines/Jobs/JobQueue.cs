using RaftActors;

namespace Jobs;

public interface IQueueCommand;

public sealed record Enqueue(string Payload, int MaxAttempts = 3, int DelaySeconds = 0) : IQueueCommand, ICommand<long>;
public sealed record Lease(string Worker, int Seconds) : IQueueCommand, ICommand<Job?>;
public sealed record Ack(long Id, string Token) : IQueueCommand;
public sealed record Nack(long Id, string Token, string Error) : IQueueCommand, ICommand<Job>;
public sealed record Redrive(long Id) : IQueueCommand, ICommand<Job>;

// Sent only by timers.
public sealed record LeaseExpired(long Id) : IQueueCommand;
public sealed record Wake(long Id) : IQueueCommand;

public sealed record Died(long Id, string Payload, string Error) : IRaftEvent;

public sealed record CountReady : IQuery<int>;
public sealed record GetStats : IQuery<Stats>;
public sealed record GetJobs(JobState? State) : IQuery<Job[]>;

public enum JobState { Ready, Waiting, Leased, Dead }

public sealed record Job(long Id, string Payload, int MaxAttempts, DateTimeOffset EnqueuedAt, JobState State,
    int Attempts = 0, string? Token = null, DateTimeOffset? Due = null, string? Error = null);

public sealed record Stats(long Enqueued, long Acked, int Ready, int Waiting, int Leased, int Dead);

public sealed record QueueState(SortedDictionary<long, Job> Jobs, long LastId, long Acked);

/// <summary>The queue of one tenant.</summary>
public sealed class JobQueue : IStateMachine<IQueueCommand>, ISnapshotOf<QueueState>,
    ITimedApply<Enqueue, long>, ITimedApply<Lease, Job?>, ITimedApply<Ack>, ITimedApply<Nack, Job>, ITimedApply<LeaseExpired>,
    IApply<Wake>, IApply<Redrive, Job>, IAnswer<CountReady, int>, IAnswer<GetStats, Stats>, IAnswer<GetJobs, Job[]>
{
    private SortedDictionary<long, Job> _jobs = [];
    private SortedSet<long> _ready = [];
    private long _lastId, _acked;

    public long Apply(Enqueue command, IApplyContext context)
    {
        Job job = new(_lastId + 1, command.Payload, command.MaxAttempts, context.Now, JobState.Ready);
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
        string token = $"{command.Worker}-{context.Id.Index}";
        return Put(job with { State = JobState.Leased, Attempts = job.Attempts + 1, Token = token, Due = due });
    }

    public void Apply(Ack command, IApplyContext context)
    {
        Job job = Held(command.Id, command.Token, context);
        context.Cancel($"job/{job.Id}");
        _jobs.Remove(job.Id);
        _acked++;
    }

    public Job Apply(Nack command, IApplyContext context) => Fail(Held(command.Id, command.Token, context), command.Error, context);

    public void Apply(LeaseExpired command, IApplyContext context) => Fail(_jobs[command.Id], "lease expired", context);

    public void Apply(Wake command) => Put(_jobs[command.Id] with { State = JobState.Ready, Due = null });

    public Job Apply(Redrive command) => _jobs.GetValueOrDefault(command.Id) is { State: JobState.Dead } job
        ? Put(job with { State = JobState.Ready, Attempts = 0 })
        : throw new CommandRejectedException($"Job {command.Id} is not a dead letter.");

    public int Answer(CountReady query) => _ready.Count;

    public Stats Answer(GetStats query) =>
        new(_lastId, _acked, _ready.Count, Count(JobState.Waiting), Count(JobState.Leased), Count(JobState.Dead));

    public Job[] Answer(GetJobs query) => [.. _jobs.Values.Where(job => query.State is null || job.State == query.State).Take(1000)];

    public QueueState Save() => new(_jobs, _lastId, _acked);

    public void Load(QueueState state)
    {
        (_jobs, _lastId, _acked) = state;
        _ready = [.. _jobs.Values.Where(job => job.State == JobState.Ready).Select(job => job.Id)];
    }

    private static Job Delay(Job job, TimeSpan by, IApplyContext context)
    {
        context.Schedule($"job/{job.Id}", new Wake(job.Id), by);
        return job with { State = JobState.Waiting, Due = context.Now + by };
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
            return Put(Delay(job, TimeSpan.FromSeconds(1 << Math.Min(job.Attempts - 1, 9)), context));
        }

        context.Cancel($"job/{job.Id}");
        context.Emit(new Died(job.Id, job.Payload, error));
        return Put(job with { State = JobState.Dead });
    }

    private Job Put(Job job)
    {
        _ = job.State == JobState.Ready ? _ready.Add(job.Id) : _ready.Remove(job.Id);
        return _jobs[job.Id] = job;
    }
}
