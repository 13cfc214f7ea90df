namespace RaftActors.TestKit;

/// <summary>
/// A <see cref="LocalCluster"/> could not do what was asked, or an invariant is violated. The message names the seed and the last events.
/// </summary>
public sealed class LocalClusterException : Exception
{
    /// <summary>Created by the cluster.</summary>
    /// <param name="message">What is wrong, with seed and events.</param>
    /// <param name="seed">The seed that repeats it.</param>
    /// <param name="cause">What caused it; null for none.</param>
    public LocalClusterException(string message, ulong seed, Exception? cause = null)
        : base(message, cause) => Seed = seed;

    /// <summary>The seed that repeats the run.</summary>
    public ulong Seed { get; }
}
