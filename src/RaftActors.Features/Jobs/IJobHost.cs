namespace RaftActors.Features.Jobs;

/// <summary>
/// The application's side of one member's jobs. A job is work that only one member of a stream does at a time, such as a leader service.
/// </summary>
internal interface IJobHost
{
    /// <summary>Tells this member from its predecessors with the same ID, whose runs it knows nothing of. Never 0.</summary>
    long Incarnation { get; }

    /// <summary>The jobs that this node has for the stream.</summary>
    IReadOnlyList<JobOffer> Offers { get; }

    /// <summary>True for a catalog's own stream. Its members only tell each other which jobs they have for the catalog's streams.</summary>
    bool IsCatalog { get; }

    /// <summary>True once the member will stop soon. It still serves requests, so its runs can finish.</summary>
    bool IsShuttingDown { get; }

    /// <summary>True once the member refuses requests, so that no run can write any more.</summary>
    bool IsStopping { get; }

    /// <summary>When something last arrived from a peer.</summary>
    TimeSpan HeardAt(NodeId peer);

    /// <summary>Begins a run on another thread. It may write in this term.</summary>
    IJobRun Start(string job, Term term);

    /// <summary>Publishes the leader's <see cref="JobOrders.Known"/>.</summary>
    void Publish((NodeId Member, string Job)[] known);

    /// <summary>Publishes what this member knows as the leader. Both are empty on any other member.</summary>
    /// <param name="holders">The members whose runs have to end before they leave the stream.</param>
    /// <param name="whyUnplaced">Names the jobs that run on no member; null if there are none.</param>
    void Publish(NodeId[] holders, string? whyUnplaced);
}

/// <summary>A job that this node has.</summary>
/// <param name="Name">The same on every node that has the job.</param>
/// <param name="Phase">Whether a run could begin now: starting, waiting or unavailable.</param>
/// <param name="StopTimeout">How long a cancelled run may take to end.</param>
internal readonly record struct JobOffer(string Name, JobPhase Phase, TimeSpan StopTimeout);

/// <summary>The member has started, and may run jobs from now on.</summary>
internal sealed record JobHostAttached(IJobHost Host) : IFeatureInput;

/// <summary>Something that the <see cref="IJobHost"/> or one of its runs reports has changed.</summary>
internal sealed record JobsChanged : IFeatureInput;

/// <summary>To a leader: these members are about to leave the stream, so their jobs have to move. It lapses unless repeated.</summary>
internal sealed record MembersLeaving(NodeId[] Members) : IFeatureInput;
