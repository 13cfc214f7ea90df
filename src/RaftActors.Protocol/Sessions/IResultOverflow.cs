namespace RaftActors.Protocol;

/// <summary>Gets the results that a session has no room for. It is not a part of the replicated state, and decides nothing.</summary>
internal interface IResultOverflow
{
    /// <summary>The session forgets this result. Its client may still ask for it.</summary>
    void Add(EntryId command, ReadOnlyMemory<byte> result);

    /// <summary>The client cannot ask any more: it has gone on too far, or its session has ended.</summary>
    void Remove(EntryId command);
}
