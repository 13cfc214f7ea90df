namespace RaftActors.Internal.Client.Requests;

/// <summary>Unwinds the thread of a call that has returned after its state machine was abandoned.</summary>
internal sealed class CallAbandonedException() : Exception("This instance of the state machine was abandoned, because a call hung.");
