using RaftActors.Sqlite.Native;

namespace RaftActors.Sqlite.Files;

/// <summary>
/// Gives free pages back to the file system, a bounded number with each batch. It moves pages and changes no row, so members may do it at
/// different times. A file that was created without <c>auto_vacuum</c> keeps its size.
/// </summary>
internal sealed class Vacuum(Database db)
{
    // An eighth as many pages as are in use may stay free, within these bounds, so that steady churn moves nothing.
    private const int MinKeptPages = 256;
    private const int MaxKeptPages = 16384;

    private const int MaxPagesInStep = 1024;

    // SQLite may search the whole free list for each page, so steps are smaller after a huge deletion.
    private const long MaxSearchedInStep = (long)MaxPagesInStep * MaxKeptPages;

    private readonly bool _isPossible = db.Number("PRAGMA auto_vacuum") != 0;
    private readonly nint _freePages = db.Keep("PRAGMA freelist_count");
    private readonly nint _pages = db.Keep("PRAGMA page_count");

    /// <summary>How many pages a step would release now.</summary>
    public int PagesInStep
    {
        get
        {
            if (!_isPossible || db.Number(_freePages) is not (> MinKeptPages and var free))
            {
                return 0;
            }

            long surplus = free - Math.Clamp((db.Number(_pages) - free) / 8, MinKeptPages, MaxKeptPages);
            return (int)Math.Clamp(surplus, 0, Math.Clamp(MaxSearchedInStep / free, 1, MaxPagesInStep));
        }
    }

    /// <summary>At the end of a batch. Returns the number of pages that it has released.</summary>
    public int Step()
    {
        int pages = PagesInStep;
        if (pages > 0)
        {
            db.Execute(FormattableString.Invariant($"PRAGMA incremental_vacuum({pages})"));
        }

        return pages;
    }
}
