namespace RaftActors.Internal.Members.Replicator;

/// <summary>Tells the stream's actor that a peer belongs to a rehearsal of a restore, while this member does not.</summary>
internal sealed record RehearsalMet;
