namespace RaftActors.Internal.Diagnostics.Resources;

/// <summary>
/// Keeps state stores from taking the last file descriptors. Sockets, the journal and assemblies need some at any time, and .NET aborts a
/// process that cannot start a thread. Thread-safe.
/// </summary>
/// <param name="measure">Counts them, which takes longer the more there are.</param>
internal sealed class OpenFiles(Func<FileUsage?> measure)
{
    /// <summary>The folder's lock, and what SQLite holds for a writer, a checkpointer and a reader that has come and gone.</summary>
    public const int ForEachStore = 7;

    // A web host that has just started still loads assemblies for about a hundred.
    private const int UsualReserve = 256;

    private readonly Lock _gate = new();
    private volatile FileUsage? _usage;
    private int _opening;

    // Stores that the last count may have missed.
    private int _uncounted;

    /// <summary>All actor systems of a process share its limit.</summary>
    public static OpenFiles OfProcess { get; } = new(FileUsage.OfProcess);

    /// <summary>As of the last count; null if there is no limit.</summary>
    public FileUsage? Usage => _usage;

    /// <summary>
    /// How many more stores may be created, as of the last count. They leave a larger reserve than <see cref="TryBeginOpening"/> does, so
    /// that a restart opens all of them again.
    /// </summary>
    public int RoomForNewStores => _usage is { } usage ? StoresBeside(usage, ReserveOf(usage) * 5 / 4) : int.MaxValue;

    /// <summary>Whether one more tenant's store may be opened, as of the last count.</summary>
    public bool HasRoom => HasRoomFor(isDeclared: false);

    /// <summary>Counts again.</summary>
    public void Update()
    {
        lock (_gate)
        {
            (_usage, _uncounted) = (measure(), _opening);
        }
    }

    /// <summary>Sets descriptors aside for a store until <see cref="EndOpening"/>, because a node opens many at the same time.</summary>
    /// <param name="isDeclared">It belongs to no catalog, and may use half of the reserve: tenants must not keep it out.</param>
    public bool TryBeginOpening(bool isDeclared)
    {
        lock (_gate)
        {
            if (!HasRoomFor(isDeclared))
            {
                Update();
            }

            if (!HasRoomFor(isDeclared))
            {
                return false;
            }

            (_opening, _uncounted) = (_opening + 1, _uncounted + 1);
            return true;
        }
    }

    /// <summary>That store is open, or will not be.</summary>
    public void EndOpening()
    {
        lock (_gate)
        {
            _opening--;
        }
    }

    public override string ToString() =>
        $"the process may have {_usage?.Limit} open files and has {_usage?.Open}; each replica with a state on disk takes {ForEachStore}, "
        + "and some are kept for sockets and the journal. Raise the hard limit (ulimit -n, or LimitNOFILE of systemd), or add nodes";

    private bool HasRoomFor(bool isDeclared) =>
        _usage is not { } usage || StoresBeside(usage, ReserveOf(usage) / (isDeclared ? 2 : 1)) > Volatile.Read(ref _uncounted);

    private static int ReserveOf(FileUsage usage) => Math.Clamp(UsualReserve, usage.Limit / 16, usage.Limit / 4);

    private static int StoresBeside(FileUsage usage, int reserve) => Math.Max(0, usage.Limit - usage.Open - reserve) / ForEachStore;
}
