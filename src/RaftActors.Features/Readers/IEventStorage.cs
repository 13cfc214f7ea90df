namespace RaftActors.Features.Readers;

/// <summary>Where the <see cref="EmittedEvents"/> are: a queue by the index of their commands.</summary>
internal interface IEventStorage
{
    void Add(long index, byte[] events);

    IEnumerable<(long Index, byte[] Events)> After(long index);

    void RemoveOldest(List<long> indexes);
}
