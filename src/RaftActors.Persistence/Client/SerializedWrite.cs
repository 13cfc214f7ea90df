using RaftActors.Persistence.Format;

namespace RaftActors.Persistence.Client;

/// <summary>An atomic write. A rejected one has no events, but is sent too, because its numbers show whether its writer is stale.</summary>
/// <param name="First">Its lowest sequence number.</param>
/// <param name="Last">Its highest sequence number.</param>
/// <param name="Events">Its events, all with inline content.</param>
internal readonly record struct SerializedWrite(long First, long Last, (long SequenceNr, EventRecord Record)[] Events);
