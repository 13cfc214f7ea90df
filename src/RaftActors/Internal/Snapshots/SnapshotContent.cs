using System.Buffers.Binary;
using RaftActors.Internal.Versions;

namespace RaftActors.Internal.Snapshots;

/// <summary>
/// What stands in front of the state machine's own bytes: version 1, reserved 3, length 4 of the runtime's own part, that part. The part is a row of sections, each of which is
/// there only when it has something to say: kind 1, reserved 3, length 4, bytes. Kinds: 1 the client sessions (<see cref="SessionTable"/>). Little-endian, extend-only; a reader skips sections that it
/// does not know. Kind 2 holds the <see cref="LogRules"/>, and kinds 3 to 6 the tables of a typed stream (<c>StreamTables</c>).
/// </summary>
internal static class SnapshotContent
{
    private const int PrefixSize = 8;
    private const int SectionSize = 8;
    private const byte Sessions = 1;
    private const byte Rules = 2;

    /// <summary>Writes what comes before the state machine's bytes.</summary>
    public static void WritePrefix(Stream to, SessionTable sessions, LogRules? rules = null, List<SnapshotSection>? further = null)
    {
        // What only tells the time is worth keeping too: time never goes back.
        byte[] table = sessions.Count == 0 && sessions.LogTime == TimeSpan.Zero ? [] : sessions.Encode();
        SnapshotSection[] sections = [new(Sessions, table), new(Rules, rules is { IsNone: false } ? rules.Encode() : []), .. further ?? []];
        sections = Array.FindAll(sections, s => s.Bytes.Length > 0);
        WriteHead(1, sections.Sum(s => SectionSize + s.Bytes.Length));
        foreach ((byte kind, ReadOnlyMemory<byte> bytes) in sections)
        {
            WriteHead(kind, bytes.Length);
            to.Write(bytes.Span);
        }

        void WriteHead(byte first, int length)
        {
            Span<byte> head = [first, 0, 0, 0, 0, 0, 0, 0];
            BinaryPrimitives.WriteInt32LittleEndian(head[4..], length);
            to.Write(head);
        }
    }

    /// <summary>Reads what comes before the state machine's bytes.</summary>
    /// <exception cref="SnapshotUnusableException">It is of another version, or damaged.</exception>
    public static async Task<SessionTable> ReadPrefixAsync(
        Stream from, Action<LogRules>? onRules = null, List<SnapshotSection>? further = null)
    {
        byte[] prefix = new byte[PrefixSize];
        await from.ReadExactlyAsync(prefix).ConfigureAwait(false);
        int length = BinaryPrimitives.ReadInt32LittleEndian(prefix.AsSpan(4));
        if (prefix[0] != 1 || length < 0)
        {
            throw new SnapshotUnusableException($"the snapshot has format version {prefix[0]}");
        }

        byte[] part = new byte[length];
        await from.ReadExactlyAsync(part).ConfigureAwait(false);
        return Read(part, onRules, further);
    }

    private static SessionTable Read(ReadOnlyMemory<byte> all, Action<LogRules>? onRules, List<SnapshotSection>? further)
    {
        ReadOnlySpan<byte> part = all.Span;
        SessionTable sessions = new();
        while (!part.IsEmpty)
        {
            int length = part.Length < SectionSize ? -1 : BinaryPrimitives.ReadInt32LittleEndian(part[4..]);
            if (length < 0 || length > part.Length - SectionSize)
            {
                throw new SnapshotUnusableException("the runtime's part of the snapshot is damaged");
            }

            if (part[0] == Sessions)
            {
                sessions = SessionTable.TryDecode(part.Slice(SectionSize, length), out SessionTable? table, out string? error)
                    ? table
                    : throw new SnapshotUnusableException($"the snapshot holds {error}");
            }
            else if (part[0] == Rules)
            {
                onRules?.Invoke(LogRules.Decode(part.Slice(SectionSize, length))
                    ?? throw new SnapshotUnusableException("the snapshot's version section is damaged"));
            }
            else
            {
                further?.Add(new(part[0], all.Slice(all.Length - part.Length + SectionSize, length)));
            }

            part = part[(SectionSize + length)..];
        }

        return sessions;
    }
}
