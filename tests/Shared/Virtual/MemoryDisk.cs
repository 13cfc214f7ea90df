namespace RaftActors.Tests.Shared.Virtual;

/// <summary>A node's journal and snapshots, as bytes by persistence id and sequence number.</summary>
internal sealed class MemoryDisk
{
    public Dictionary<string, Shelf> Events { get; } = [];

    public Dictionary<string, Shelf> Snapshots { get; } = [];

    /// <summary>The real folder for states on disk. Null until a process has used this disk.</summary>
    public string? States { get; set; }

    /// <summary>If set, the node keeps the real write-ahead log and snapshot files there, and nothing in memory.</summary>
    public Drive? Drive { get; set; }

    /// <summary>The folder of each member that has a state on disk.</summary>
    public string[] StateFolders => Directory.Exists(States) ? Directory.GetDirectories(States) : [];

    /// <summary>A killed process goes on for a while, and holds its files. So it keeps the folder, and the disk gets a copy.</summary>
    public void DetachStates()
    {
        if (!Directory.Exists(States))
        {
            States = null;
            return;
        }

        Drive.CopyFiles(States!, States = Path.Combine(Path.GetDirectoryName(States)!, Path.GetRandomFileName()));
    }

    internal sealed record Item(byte[] Bytes, int Serializer, string Manifest, string Writer);

    internal sealed class Shelf : SortedList<long, Item>
    {
        public long Highest { get; set; }
    }
}
