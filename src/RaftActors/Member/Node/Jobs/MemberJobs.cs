using Akka.Actor;
using RaftActors.Features.Jobs;
using RaftActors.Internal.Client.Requests;
using RaftActors.Internal.Diagnostics;
using RaftActors.Internal.Scheduling;

namespace RaftActors.Internal.Members.Node.Jobs;

/// <summary>
/// Connects one incarnation of a member's node to the application's <see cref="LeaderJobs"/>. <see cref="OwnJobs"/> decides when they run.
/// Runs in the node's actor, except for <see cref="Notify"/>.
/// </summary>
internal sealed class MemberJobs(StreamLink link, RaftClock clock, IActorRef node, LeaderJobs all) : IJobHost
{
    /// <summary>The latest run of each job.</summary>
    private readonly Dictionary<string, JobRun> _runs = new(StringComparer.Ordinal);

    /// <summary>On the leader: which jobs run on no member, and since when any has not; null if all run.</summary>
    private (string Reason, TimeSpan Since)? _unplaced;

    /// <summary>Takes <see cref="WhyUnplaced"/> out of the member's health. Null until a job is first unplaced.</summary>
    private Action? _stopWatching;

    public StreamLink Link => link;

    public long Incarnation { get; } = clock.Date.UtcTicks | 1;

    public IReadOnlyList<JobOffer> Offers => [.. Jobs.Select(job => job.OfferTo(link))];

    public bool IsCatalog => link.Definition.IsCatalog;

    public bool IsShuttingDown => link.Gate.IsShuttingDown;

    public bool IsStopping => link.Gate.IsStopping;

    private IEnumerable<LeaderJob> Jobs => all.All.Where(job => job.IsFor(link.Definition));

    /// <summary>Returns the input that lets the features run jobs.</summary>
    public JobHostAttached Attach()
    {
        all.Add(this);
        return new JobHostAttached(this);
    }

    /// <summary>Makes the features look at the jobs again. Thread-safe.</summary>
    public void Notify()
    {
        if (Jobs.Any())
        {
            node.Tell(new JobsChanged(), ActorRefs.NoSender);
        }
    }

    /// <summary>Cancels and revokes all runs, because the node ends.</summary>
    public void Close()
    {
        all.Remove(this);
        Publish([], null);
        _stopWatching?.Invoke();
        foreach (JobRun run in _runs.Values.Where(run => !run.HasEnded))
        {
            run.Abandon();
        }
    }

    public TimeSpan HeardAt(NodeId peer) => link.Status.Peer(peer).HeardAt;

    public IJobRun Start(string job, Term term) =>
        _runs[job] = Jobs.First(known => known.Name == job).Start(new RaftStream(link, clock), term);

    public void Publish((NodeId Member, string Job)[] known) => link.Status.Work.Jobs.Known = known;

    public void Publish(NodeId[] holders, string? whyUnplaced)
    {
        link.Status.Work.Jobs.Holders = holders;
        _unplaced = whyUnplaced is null ? null : (whyUnplaced, _unplaced?.Since ?? clock.Now);
        if (_unplaced is not null)
        {
            _stopWatching ??= link.Status.Work.Watch(WhyUnplaced);
        }
    }

    private string? WhyUnplaced(StallCheck check) => check.Overdue(_unplaced?.Since) is null ? null : _unplaced!.Value.Reason;
}
