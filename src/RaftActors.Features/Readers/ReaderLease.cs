namespace RaftActors.Features.Readers;

/// <summary>Keeps the <see cref="HeldPositions"/> for a backup or a snapshot transfer, until it is disposed on any thread.</summary>
internal sealed class ReaderLease : IDisposable
{
    private volatile bool _isOver;

    public bool IsOver => _isOver;

    /// <summary>It is for a snapshot that is yet to be taken, so the positions in the newest one do not count.</summary>
    public bool IsForNewSnapshot { get; init; }

    /// <summary>Only <see cref="HeldPositions"/> changes them. They stay here so that the lease outlives a restart of the node.</summary>
    public List<ReaderPosition> Positions { get; } = [];

    public void Dispose() => _isOver = true;
}
