namespace RaftActors.Internal.Operations.State;

/// <summary>An operator's read or change has failed. The message may quote stored text.</summary>
internal sealed class StateRequestException(string message) : RaftActorsException(message)
{
    /// <summary>Set if a change may have been applied. A repetition with this key is applied at most once.</summary>
    public string? Key { get; init; }

    public bool IsOutcomeUnknown => Key is not null;
}
