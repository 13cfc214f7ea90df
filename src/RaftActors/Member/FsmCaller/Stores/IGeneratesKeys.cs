namespace RaftActors.Internal.Members.FsmCaller.Stores;

/// <summary>A state machine that derives keys from log entries, whose term, index and time other streams may have too.</summary>
internal interface IGeneratesKeys
{
    /// <summary>Set before a member opens its store.</summary>
    StreamId Stream { get; set; }
}
