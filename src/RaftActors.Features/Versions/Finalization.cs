using System.Collections.Immutable;

namespace RaftActors.Features.Versions;

/// <summary>
/// The cluster's decision to finalize a deployment. Every stream that carries it out stores all of it, so the first one that commits it
/// obliges the others to follow, whatever happens next.
/// </summary>
/// <param name="Number">Counts the decisions. Only the latest is followed.</param>
/// <param name="Builds">The <see cref="Build.KeyFor"/> of everything that the nodes ran.</param>
internal sealed record Finalization(long Number, ImmutableArray<long> Builds)
{
    public static Finalization None { get; } = new(0, []);

    /// <summary>True if a stream that has carried out <paramref name="done"/> still has to finalize this build.</summary>
    public bool Requires(long build, Finalization done) => Number > done.Number && Builds.Contains(build);

    public Finalization Latest(Finalization other) => other.Number > Number ? other : this;
}

/// <summary>A build that a stream has finalized, and the decision by which it did.</summary>
internal sealed record FinalizedBuild(Build Build, Finalization By);
