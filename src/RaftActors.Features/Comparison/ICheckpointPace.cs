namespace RaftActors.Features.Comparison;

/// <summary>The streams of a node share one snapshot store, in which every checkpoint costs several syncs.</summary>
internal interface ICheckpointPace
{
    /// <summary>Reserves a write, and returns how long it has to wait.</summary>
    TimeSpan Reserve();

    /// <summary>For a member that stops. False if the writes of the others already take as long as a stop may be delayed.</summary>
    bool TryReserveLast();

    /// <summary>A reserved write has taken this long.</summary>
    void OnWritten(TimeSpan duration);
}
