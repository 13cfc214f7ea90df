namespace RaftActors.Internal.Members.FsmCaller.Stores;

/// <summary>A store that passes its calls on to another.</summary>
internal interface IStoreWrapper
{
    IStateStore Engine { get; }
}
