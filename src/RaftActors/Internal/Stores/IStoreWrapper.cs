namespace RaftActors.Internal.Stores;

/// <summary>A store that passes its calls on to another.</summary>
internal interface IStoreWrapper
{
    IStateStore Engine { get; }
}
