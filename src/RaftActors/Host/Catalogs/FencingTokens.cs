namespace RaftActors.Internal.Host.Catalogs;

/// <summary>
/// The fencing tokens of a catalog's streams. Resources store them, so no release may give a lower one than an earlier release has.
/// </summary>
/// <remarks>
/// A token is a slot times 2^38, plus the term. The slot is the id's place in the catalog's range, which orders the streams of a name until
/// a restore or a recovery of the catalog takes ids back. From then on all share the last slot and terms order them, because each new
/// stream starts at the date. Release 0.4.0 had 2^24 slots, so its tokens could exceed 2^53, the limit of JavaScript's numbers. A catalog
/// that no earlier release has run has <see cref="CatalogState.HasSmallTokens"/>, and 2^15 slots. Only the founding can decide that: a
/// backup does not know which tokens were given out after it, so all backups of a catalog have to lead to the same kind.
/// </remarks>
internal static class FencingTokens
{
    private const int TermBits = 38;
    private const long LastSlot = 1 << 24;
    private const long LastSmallSlot = (1 << 15) - 1;

    public static long Of(CatalogState catalog, uint stream, Term term)
    {
        long last = catalog.HasSmallTokens ? LastSmallSlot : LastSlot;
        long slot = Epochs.IsAfterGap(new LogIndex(catalog.Index)) && Epochs.IsAfterLeap(term) ? last : stream - catalog.FirstId;
        return (Math.Min(slot, last) << TermBits) + term.Value;
    }

    /// <summary>Its slot does not put a new stream above an earlier one of its name, so its terms have to.</summary>
    public static bool StartsAtDate(CatalogState catalog, uint stream) =>
        Epochs.IsAfterGap(new LogIndex(catalog.Index)) || (catalog.HasSmallTokens && stream - catalog.FirstId >= LastSmallSlot);
}
