namespace RaftActors.Internal.Operations.Purge;

/// <summary>A node's answer about one step of a purge.</summary>
/// <param name="IsRunning">Ask again.</param>
/// <param name="Done">The streams that it has finished.</param>
/// <param name="Streams">The streams that it runs, of those that were asked for.</param>
/// <param name="Findings">The first ones.</param>
/// <param name="MoreFindings">How many were left out.</param>
internal sealed record PurgeReport(bool IsRunning, int Done, int Streams, PurgeReport.Finding[] Findings, int MoreFindings)
{
    /// <summary>The nodes that are members of a stream of this one. Another node that does not answer may have left the cluster.</summary>
    public uint[] Members { get; init; } = [];

    /// <summary>Where deleted data may remain, and why.</summary>
    internal sealed record Finding(string Place, string Reason)
    {
        /// <summary>The data was deleted there, and it is up to another program when its bytes go. No repetition changes that.</summary>
        public bool IsOutOfReach { get; init; }
    }
}
