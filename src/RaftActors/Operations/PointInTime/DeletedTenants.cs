using RaftActors.Internal.Operations.Backup;

namespace RaftActors.Internal.Operations.PointInTime;

/// <summary>
/// Finds out when catalogs deleted those of their streams (tenants) whose backups seem to have gaps. A node that was down lists such a
/// tenant long after its last entry, which looks like lost entries, but no restore to a time after the deletion needs it.
/// </summary>
internal sealed class DeletedTenants(History history, CancellationToken cancellation)
{
    /// <summary>
    /// Caches the streams that each catalog lists at a log index, because the search for a deletion asks for many moments, and each answer
    /// needs a replay of the catalog.
    /// </summary>
    private readonly Dictionary<(Timeline Catalog, long Index), CatalogListing?> _listings = [];

    /// <summary>
    /// For each stream of a catalog whose backups seem to have a gap and that has been deleted, finds the time of the deletion by a binary
    /// search over the catalog's states. It adds that time to <see cref="History.Deletions"/>, so that later times are not reported as
    /// gaps.
    /// </summary>
    public async Task FindAsync()
    {
        foreach (IGrouping<Timeline, long> gaps in history.Gaps().Where(static gap => gap.Stream.Row.Catalog is not null)
            .GroupBy(static gap => gap.Stream, static gap => gap.After).ToArray())
        {
            long listed = gaps.Min();
            long deleted = history.End;
            if (history.Deletions.ContainsKey(gaps.Key.Id) || !await IsDeletedAsync(gaps.Key, deleted).ConfigureAwait(false))
            {
                continue;
            }

            while (deleted - listed > 1)
            {
                long middle = listed + ((deleted - listed) / 2);
                if (await IsDeletedAsync(gaps.Key, middle).ConfigureAwait(false))
                {
                    deleted = middle;
                }
                else
                {
                    listed = middle;
                }
            }

            history.Deletions[gaps.Key.Id] = deleted;
        }
    }

    /// <summary>
    /// True if at this moment the tenant's catalog had assigned its id and no longer listed it. False also if the catalog's state at that
    /// moment cannot be read.
    /// </summary>
    private async Task<bool> IsDeletedAsync(Timeline tenant, long moment)
    {
        try
        {
            Timeline? catalog = history.At(moment).FirstOrDefault(t => t.Row.IsCatalog && t.Row.Name == tenant.Row.Catalog!.Name);
            if (catalog is null || await catalog.LatestCutAsync(moment, cancellation).ConfigureAwait(false) is not var (cut, _))
            {
                return false;
            }

            if (!_listings.TryGetValue((catalog, cut.Index), out CatalogListing? listing))
            {
                await cut.DescribeAsync("", cancellation).ConfigureAwait(false);
                listing = await cut.ListAsync(cancellation).ConfigureAwait(false);
                _listings[(catalog, cut.Index)] = listing;
            }

            return listing is not null && tenant.Id.Value < listing.NextId && !listing.Streams.ContainsKey(tenant.Id);
        }
        catch (BackupException)
        {
            return false;
        }
    }
}
