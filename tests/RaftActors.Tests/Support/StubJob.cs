using RaftActors.Features.Jobs;

namespace RaftActors.Tests.Support;

/// <summary>A member's only job, named <c>job</c>, and its run.</summary>
internal sealed class StubJob : IJobHost, IJobRun
{
    public long Incarnation => 1;

    public IReadOnlyList<JobOffer> Offers
    {
        get
        {
            Reviews++;
            return [new("job", JobPhase.Waiting, TimeSpan.FromSeconds(30))];
        }
    }

    /// <summary>How often <see cref="Offers"/> was read.</summary>
    public int Reviews { get; private set; }

    public bool IsCatalog => false;

    public bool IsShuttingDown { get; set; }

    public bool IsStopping => false;

    public Term WritesIn { get; private set; }

    public bool HasReturned { get; set; }

    public Term InDoubtIn => Term.Zero;

    public bool IsCancelled { get; private set; }

    public TimeSpan HeardAt(NodeId peer) => TimeSpan.Zero;

    public IJobRun Start(string job, Term term)
    {
        WritesIn = term;
        return this;
    }

    public void Publish((NodeId Member, string Job)[] known)
    {
    }

    public void Publish(NodeId[] holders, string? whyUnplaced)
    {
    }

    public void Cancel() => IsCancelled = true;

    public void Extend(Term term) => WritesIn = term;

    public void Revoke() => WritesIn = Term.Zero;

    public bool TryEnd() => true;
}
