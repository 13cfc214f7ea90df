namespace RaftActors.LifeCycle.Tests.Virtual;

/// <summary>A node's journal and snapshots, as bytes by persistence id and sequence number. Used on the event loop only.</summary>
internal sealed class MemoryDisk
{
    public Dictionary<string, Shelf> Events { get; } = [];

    public Dictionary<string, Shelf> Snapshots { get; } = [];

    internal sealed record Item(byte[] Bytes, int Serializer, string Manifest, string Writer);

    internal sealed class Shelf : SortedList<long, Item>
    {
        public long Highest { get; set; }
    }
}
