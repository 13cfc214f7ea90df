namespace RaftActors.Protocol;

/// <summary>
/// A local cache for the results that a session has no room for, so that a retry may still get them. It is not a part of the replicated
/// state, and decides nothing.
/// </summary>
internal interface IResultOverflow
{
    /// <summary>Takes over the result of a command that its session has no room for. The client may still retry that command.</summary>
    void Add(EntryId command, ReadOnlyMemory<byte> result);

    /// <summary>Discards a result that no retry can get any more, because the session has dropped the command or has ended.</summary>
    void Remove(EntryId command);
}
