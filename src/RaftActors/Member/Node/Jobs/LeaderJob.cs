using RaftActors.Features.Jobs;
using RaftActors.Internal.Client.Requests;

namespace RaftActors.Internal.Members.Node.Jobs;

/// <summary>
/// Work that this node has for a stream, or for each stream of a catalog, and that one member does at a time: the leader if it has the job,
/// and otherwise another. Thread-safe.
/// </summary>
/// <param name="streamName">The name of the stream or catalog.</param>
/// <param name="name">Identifies the job among the nodes, and names it in messages.</param>
/// <param name="onChanged">Makes the members of a stream, or of all streams for null, look at the job again.</param>
internal sealed class LeaderJob(string streamName, string name, Action<StreamLink?> onChanged)
{
    private readonly Lock _gate = new();

    /// <summary>The runs whose code has not returned. They outlast their members, so that no second one begins beside them.</summary>
    private readonly Dictionary<(StreamId, NodeId), JobRun> _runs = [];

    private Func<JobRun, Task>? _work;
    private TimeSpan _stopTimeout;
    private JobPhase _phase = JobPhase.Starting;

    public string StreamName => streamName;

    public string Name => name;

    /// <summary>True from <see cref="Offer"/> until <see cref="WithdrawAsync"/>.</summary>
    public bool IsOffered
    {
        get
        {
            lock (_gate)
            {
                return _phase == JobPhase.Waiting;
            }
        }
    }

    // Asked each time, because a node that joins a rehearsal learns of that only after its start.
    public bool IsFor(StreamDefinition stream) => !stream.RunsNoJobs && (stream.Catalog ?? stream.Name) == streamName;

    /// <summary>Lets the job run on this node.</summary>
    /// <param name="work">One run. If it returns early, the job runs again only in the next term. It should not throw.</param>
    /// <param name="stopTimeout">How long its successor waits for a cancelled run. After that, the run's writes are refused.</param>
    public void Offer(Func<JobRun, Task> work, TimeSpan stopTimeout)
    {
        lock (_gate)
        {
            _work = work;
            _stopTimeout = stopTimeout;
            _phase = JobPhase.Waiting;
        }

        onChanged(null);
    }

    /// <summary>Cancels all runs, and lets no other begin. The task completes when they have returned.</summary>
    public Task WithdrawAsync()
    {
        JobRun[] runs;
        lock (_gate)
        {
            _phase = JobPhase.Unavailable;
            runs = [.. _runs.Values];
        }

        Array.ForEach(runs, run => run.Cancel());
        onChanged(null);
        return Task.WhenAll(runs.Select(run => run.Returned));
    }

    public JobOffer OfferTo(StreamLink member)
    {
        lock (_gate)
        {
            bool hangs = _runs.GetValueOrDefault((member.Id, member.Self)) is { HasEnded: true, HasReturned: false };
            return new JobOffer(name, hangs ? JobPhase.Unavailable : _phase, _stopTimeout);
        }
    }

    public JobRun Start(RaftStream stream, Term term)
    {
        JobRun run = new(stream, name, term);
        lock (_gate)
        {
            // The job may have been withdrawn since its member last looked.
            Func<JobRun, Task> work = _phase == JobPhase.Waiting ? _work! : _ => Task.CompletedTask;
            _runs[(stream.Id, stream.NodeId)] = run;
            _ = Task.Run(() => RunAsync(run, work), CancellationToken.None);
        }

        return run;
    }

    private async Task RunAsync(JobRun run, Func<JobRun, Task> work)
    {
        try
        {
            run.Enter();
            await work(run).ConfigureAwait(false);
        }
        finally
        {
            lock (_gate)
            {
                _runs.Remove((run.Stream.Id, run.Stream.NodeId));
                run.OnReturned();
            }

            onChanged(run.Stream.Link);
        }
    }
}
