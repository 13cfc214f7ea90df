namespace RaftActors;

/// <summary>A typed state machine that writes its snapshots itself, piece by piece: for a state that is too large for one object.</summary>
public interface IStreamedSnapshots
{
    /// <inheritdoc cref="IStateMachine.SaveSnapshotAsync"/>
    Task SaveSnapshotAsync(Stream destination, CancellationToken cancellationToken);

    /// <inheritdoc cref="IStateMachine.LoadSnapshotAsync"/>
    Task LoadSnapshotAsync(Stream source, CancellationToken cancellationToken);
}
