namespace RaftActors.Internal.Members.FsmCaller;

/// <summary>
/// An observer that passes the log on to an application, which must not miss an entry. If it throws for one, the state machine stops
/// before that entry. It may be offered an entry more than once, and has to ignore those that it has taken.
/// </summary>
internal interface IEntryReceiver : IStreamObserver
{
    /// <summary>Announces that a snapshot has been loaded, so that no entry up to its index is offered. An exception stops too.</summary>
    void OnBeginBehind(LogIndex index);
}
