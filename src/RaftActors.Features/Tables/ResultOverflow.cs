namespace RaftActors.Features.Tables;

/// <summary>Lets the host keep the results that sessions forget, without making that a part of the protocol's public API.</summary>
internal abstract class ResultOverflow : IResultOverflow
{
    public void Attach(SessionTable table) => table.Overflow = this;

    public abstract void Add(EntryId command, ReadOnlyMemory<byte> result);

    public abstract void Remove(EntryId command);
}
