namespace RaftActors.Internal.Members.FsmCaller.Stores;

/// <summary>A state machine's store has failed. That is this member's failure, whichever command met it.</summary>
internal sealed class StoreFailedException(Exception cause) : Exception($"the state store has failed: {cause.FullMessage()}", cause)
{
    /// <summary>The store's content cannot be trusted, so the member needs another copy.</summary>
    public bool IsDamage => InnerException is InvalidDataException;
}
