namespace RaftActors.Features.Tables;

/// <summary>Collects the tables' sections of a snapshot. Tables that share a section write to it in the order of registration.</summary>
internal sealed class SectionWriter
{
    private readonly SortedDictionary<byte, MemoryStream> _sections = [];

    public bool Has(byte kind) => _sections.ContainsKey(kind);

    public void Write(byte kind, Action<BinaryWriter> write)
    {
        if (!_sections.TryGetValue(kind, out MemoryStream? bytes))
        {
            _sections[kind] = bytes = new MemoryStream();
        }

        write(new BinaryWriter(bytes));
    }

    public List<SnapshotSection> ToList() =>
        [.. _sections.Select(s => new SnapshotSection(s.Key, s.Value.GetBuffer().AsMemory(0, (int)s.Value.Length)))];
}
