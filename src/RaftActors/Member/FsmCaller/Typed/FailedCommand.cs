namespace RaftActors.Internal.Members.FsmCaller.Typed;

/// <summary>All that a handler has seen of the command on which it threw.</summary>
internal sealed record FailedCommand(byte[] Encoded, EntryId Id, int Version, long? Time, List<string>? RefusedTimers);
