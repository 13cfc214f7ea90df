namespace RaftActors.Features.Readers;

/// <summary>The reader with this name needs the commands after the position.</summary>
internal readonly record struct ReaderPosition(string Name, LogIndex Position)
{
    /// <summary>What an operator is told about one that <see cref="IsUnstarted"/>.</summary>
    public const string AwaitsStart = "It has not started yet. Let a node that has it lead this stream, or remove it from this node";

    /// <summary>See <see cref="ReaderState.Unstarted"/>.</summary>
    public bool IsUnstarted { get; init; }
}

/// <summary>
/// The positions after which a member keeps its log. Readers move on, but whoever starts from a snapshot finds them where they were in
/// it. So those positions count too: the newest snapshot's, and those that a running backup or transfer may contain.
/// </summary>
/// <param name="isReadable">Whether the member has the commands after a position; null while it is finding out.</param>
internal sealed class HeldPositions(Func<LogIndex, bool?> isReadable)
{
    private readonly HashSet<ReaderLease> _leases = [];
    private ReaderState _ofSnapshot = ReaderState.Empty;
    private ReaderState _captured = ReaderState.Empty;

    /// <summary>As the state machine's actor has last reported it.</summary>
    public ReaderState State { get; private set; } = ReaderState.Empty;

    /// <summary>Where the readers are now, lowest first, also those that have lost commands.</summary>
    public ReaderPosition[] Current => [.. Of(State).OrderBy(static r => r.Position)];

    /// <summary>Everything that holds the log, lowest first.</summary>
    public ReaderPosition[] All => Readable(Of(State).Concat(Of(_ofSnapshot)).Concat(Leased).Concat(Unstarted));

    /// <summary>What an operator may not truncate, lowest first. The snapshot's positions are only a precaution.</summary>
    public ReaderPosition[] InUse => Readable(Of(State).Concat(Leased).Concat(Unstarted));

    private IEnumerable<ReaderPosition> Unstarted =>
        State.Unstarted.Select(static name => new ReaderPosition(name, LogIndex.Zero) { IsUnstarted = true });

    private IEnumerable<ReaderPosition> Leased => _leases.Where(static lease => !lease.IsOver).SelectMany(static lease => lease.Positions);

    public void Learn(ReaderState state)
    {
        State = state;
        _leases.RemoveWhere(static lease => lease.IsOver);
        foreach (ReaderLease lease in _leases)
        {
            Extend(lease, state);
        }
    }

    /// <summary>The current positions are those of a snapshot that the state machine has loaded.</summary>
    public void OnLoaded() => _ofSnapshot = State;

    /// <summary>The current positions are those of a snapshot that is being written.</summary>
    public void OnCaptured() => _captured = State;

    /// <summary>That snapshot has become the newest.</summary>
    public void OnTaken() => _ofSnapshot = _captured;

    /// <summary>Starts a lease, or continues one of the node's previous run.</summary>
    public void Add(ReaderLease lease)
    {
        _leases.RemoveWhere(static other => other.IsOver);
        _leases.Add(lease);
        Extend(lease, lease.IsForNewSnapshot ? ReaderState.Empty : _ofSnapshot);
        Extend(lease, State);
    }

    private static IEnumerable<ReaderPosition> Of(ReaderState state) =>
        state.Positions.Select(static reader => new ReaderPosition(reader.Key, new LogIndex(reader.Value)));

    private ReaderPosition[] Readable(IEnumerable<ReaderPosition> readers) =>
        [.. readers.Distinct().Where(r => isReadable(r.Position) != false).OrderBy(static r => r.Position)];

    // A reader that only moves on adds nothing, so a lease stays small however long it runs.
    private void Extend(ReaderLease lease, ReaderState state) => lease.Positions.AddRange(
    [
        .. Readable(Of(state)).Where(reader => !lease.Positions.Exists(kept =>
            kept == reader || (kept.Name == reader.Name && kept.Position < reader.Position && isReadable(kept.Position) == true))),
    ]);
}
