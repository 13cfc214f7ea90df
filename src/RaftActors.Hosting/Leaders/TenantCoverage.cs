using RaftActors.Features.Jobs;
using RaftActors.Hosting.Catalog;
using RaftActors.Internal.Client.Published;
using RaftActors.Internal.Diagnostics;
using RaftActors.Internal.Host.Catalogs;

namespace RaftActors.Hosting.Leaders;

/// <summary>
/// Finds the streams of a catalog whose service or reader runs nowhere, because only nodes without a replica have it. The members of such
/// a stream have never heard of the job, so the nodes that have it report this. The actor of the catalog's own stream calls it.
/// </summary>
internal sealed class TenantCoverage(string job, CatalogLink catalog, JobBoard board)
{
    /// <summary>Since when a stream has been without the job; null while none is.</summary>
    private TimeSpan? _since;

    public string? WhyIncomplete(StallCheck check)
    {
        (NodeId Member, string Job)[] known = board.Known;
        HashSet<uint> lacking = [.. NodesWith(JobOrders.NoOtherJob).Except(NodesWith(job))];
        Placement[] uncovered =
            lacking.Count == 0 ? [] : [.. catalog.View.State.Streams.Values.Where(stream => stream.Holders.All(lacking.Contains))];
        _since = uncovered.Length == 0 ? null : _since ?? check.Now;
        return check.Overdue(_since) is null
            ? null
            : $"{job} runs on no node for {uncovered.Length} streams, such as '{uncovered[0].Name}': no node with a replica of them has it";

        IEnumerable<uint> NodesWith(string name) => known.Where(entry => entry.Job == name).Select(entry => entry.Member.Value);
    }
}
