using RaftActors.Internal.Client.Requests;

namespace RaftActors.Internal.Client.Sessions;

/// <summary>Asks a <see cref="SessionActor"/> to end its session when no command is left.</summary>
internal sealed class PendingSessionClose : PendingAcknowledgement;
