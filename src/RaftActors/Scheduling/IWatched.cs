namespace RaftActors.Internal.Scheduling;

/// <summary>Something in which work may wait behind user code. Both methods are called by the <see cref="WorkChainWatch"/>.</summary>
internal interface IWatched
{
    /// <summary>False when there was nothing to see.</summary>
    bool Look();

    /// <summary>Nobody looks any more. False if that is too early.</summary>
    bool TryForget();
}
