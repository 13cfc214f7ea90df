using System.Runtime.InteropServices;

namespace RaftActors.Features.Tables;

/// <summary>Opens the sections of a snapshot. Tables that share a section continue where the previous one has ended.</summary>
internal sealed class SectionReader(List<SnapshotSection> sections)
{
    private readonly Dictionary<byte, BinaryReader> _open = [];

    /// <summary>Null if the snapshot lacks the section.</summary>
    public BinaryReader? Open(byte kind)
    {
        if (!_open.TryGetValue(kind, out BinaryReader? reader) && sections.Find(s => s.Kind == kind) is { } section
            && MemoryMarshal.TryGetArray(section.Bytes, out ArraySegment<byte> bytes))
        {
            _open[kind] = reader = new BinaryReader(new MemoryStream(bytes.Array!, bytes.Offset, bytes.Count, writable: false));
        }

        return reader;
    }
}
