namespace RaftActors.Features.Readers;

/// <summary>Where the <see cref="EmittedEvents"/> are: a queue by the index of their commands.</summary>
internal interface IEventStorage
{
    void Add(CommandEvents command);

    IEnumerable<CommandEvents> After(long index);

    void RemoveOldest(List<long> indexes);
}
