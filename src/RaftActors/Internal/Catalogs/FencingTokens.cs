namespace RaftActors.Internal.Catalogs;

/// <summary>
/// The fencing tokens of a catalog's streams. Resources store them, so no release may give a lower one than an earlier release has.
/// </summary>
/// <remarks>
/// A token is a slot times 2^38, plus the term. The slot is the id's place in the catalog's range, which orders the streams of a name until
/// a restore or a recovery of the catalog takes ids back. From then on all share the last slot and terms order them, because each new
/// stream starts at the date. Release 0.4.0 had 2^24 slots, so its tokens could exceed 2^53, the limit of JavaScript's numbers. A catalog
/// that is known to have given out none of those has <see cref="CatalogState.HasSmallTokens"/>, and 2^15 slots.
/// </remarks>
internal static class FencingTokens
{
    private const int TermBits = 38;
    private const long LastSlot = 1 << 24;
    private const long LastSmallSlot = (1 << 15) - 1;

    /// <summary>Leaves the catalog's leader time to switch before the small slots run out.</summary>
    private const long LateSlot = 32_000;

    public static long Of(CatalogState catalog, uint stream, Term term)
    {
        long last = catalog.HasSmallTokens ? LastSmallSlot : LastSlot;
        long slot = Epochs.IsAfterGap(new LogIndex(catalog.Index)) && Epochs.IsAfterLeap(term) ? last : stream - catalog.FirstId;
        return (Math.Min(slot, last) << TermBits) + term.Value;
    }

    /// <summary>Its slot does not put a new stream above an earlier one of its name, so its terms have to.</summary>
    public static bool StartsAtDate(CatalogState catalog, uint stream) =>
        Epochs.IsAfterGap(new LogIndex(catalog.Index)) || (catalog.HasSmallTokens && stream - catalog.FirstId >= LastSmallSlot);

    /// <summary>Up to this state, every token of any release has been below the last small slot.</summary>
    public static bool MayBecomeSmall(CatalogState catalog) =>
        !catalog.HasSmallTokens && !Epochs.IsAfterGap(new LogIndex(catalog.Index)) && catalog.NextId - catalog.FirstId <= LastSmallSlot;

    /// <summary>
    /// The catalog's leader has to switch now. Release 0.4.0 cannot run the catalog afterwards, so one that may have to return to that
    /// release switches as late as it can. After a restore, that has decided: only the backup says which release may have written the
    /// history that was lost.
    /// </summary>
    public static bool IsSwitchDue(CatalogState catalog, StreamStatus own) => MayBecomeSmall(catalog)
        && (Epochs.IsAfterGap(own.CommitIndex)
            ? own.Generation.Number > 0
            : catalog.FirstId == 0 || catalog.NextId - catalog.FirstId >= LateSlot);
}
