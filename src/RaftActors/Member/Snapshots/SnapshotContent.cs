using System.Buffers.Binary;
using RaftActors.Features.Tables;
using RaftActors.Features.Versions;

namespace RaftActors.Internal.Members.Snapshots;

/// <summary>
/// What stands in front of the state machine's own bytes: version 1, reserved 3, length 4 of the runtime's own part, that part. The part is a row of sections, each of which is
/// there only when it has something to say: kind 1, reserved 3, length 4, bytes. Kinds: 1 the client sessions (<see cref="SessionTable"/>). Little-endian, extend-only; a reader skips sections that it
/// does not know. Kind 2 holds the <see cref="LogRules"/>, and kinds 3 to 6 and 9 the tables of a typed stream (<c>StreamTables</c>).
/// Kind 7 is the <see cref="SnapshotExtension"/>: always the first, and skipped when the state is loaded. The reserved bytes are bits 32 to
/// 55 of the length, which only that section can need. Kind 8 says that an export of a state on disk follows, which holds the sessions
/// and tables itself; its one byte is the version, 1.
/// </summary>
internal static class SnapshotContent
{
    /// <summary>The size of the version or kind together with the length.</summary>
    public const int HeadSize = 8;

    /// <summary>Writes what comes before the state machine's bytes.</summary>
    public static void WritePrefix(Stream to, SessionTable sessions, LogRules? rules = null, List<SnapshotSection>? further = null)
    {
        IEnumerable<EncodedSection> sections = [.. SectionsOf(sessions, rules), .. (further ?? []).Select(s => Whole(s.Kind, s.Bytes))];
        foreach (ReadOnlyMemory<byte> piece in Prefix(sections))
        {
            to.Write(piece.Span);
        }
    }

    /// <summary>The same bytes, but the tables are encoded when the stream stores its first block, beside the state machine.</summary>
    public static void DeferPrefix(SnapshotWriteStream to, SessionTable sessions, LogRules rules, SectionWriter? tables) =>
        to.Prepend(Prefix(SectionsOf(sessions, rules).Concat(tables?.Encode() ?? [])));

    /// <summary>Writes what comes before the export of a state on disk.</summary>
    public static void WriteStorePrefix(Stream to, LogRules rules) =>
        WritePrefix(to, new SessionTable(), rules, [new(SnapshotSection.OnDisk, new byte[] { 1 })]);

    /// <summary>Whether an export of a state on disk follows these sections.</summary>
    public static bool IsOfStore(List<SnapshotSection> further) => further.Exists(static section => section.Kind == SnapshotSection.OnDisk);

    /// <summary>The start of a content, up to the bytes of its extension.</summary>
    public static byte[] HeadWithExtension(long otherSections, long extension) =>
        [.. Head(1, otherSections + HeadSize + extension), .. Head(SnapshotSection.Extension, extension)];

    /// <summary>The size of all sections, and of the extension among them, which is 0 without one.</summary>
    public static async Task<(long Sections, long Extension)> MeasureAsync(PiecedBytes content)
    {
        long sections = LengthIn(await content.ReadAsync(0, HeadSize).ConfigureAwait(false));
        return (sections, sections == 0 ? 0 : ExtensionSizeIn(await content.ReadAsync(HeadSize, HeadSize).ConfigureAwait(false)));
    }

    /// <summary>Where the state machine's bytes start, going by the first <see cref="HeadSize"/> bytes of a content.</summary>
    public static long StateOffset(ReadOnlySpan<byte> head) => HeadSize + LengthIn(head);

    /// <summary>Reads what comes before the state machine's bytes.</summary>
    /// <exception cref="SnapshotUnusableException">It is of another version, or damaged.</exception>
    public static async Task<SessionTable> ReadPrefixAsync(
        Stream from, Action<LogRules>? onRules = null, List<SnapshotSection>? further = null)
    {
        byte[] prefix = new byte[HeadSize];
        await from.ReadExactlyAsync(prefix).ConfigureAwait(false);
        if (prefix[0] != 1)
        {
            throw new SnapshotUnusableException($"the snapshot has format version {prefix[0]}");
        }

        byte[] first = new byte[Math.Min(HeadSize, LengthIn(prefix))];
        await from.ReadExactlyAsync(first).ConfigureAwait(false);
        long extension = ExtensionSizeIn(first);
        long length = LengthIn(prefix) - extension;
        if (length is < 0 or > int.MaxValue)
        {
            throw new SnapshotUnusableException("the runtime's part of the snapshot is damaged");
        }

        // The extension may be far larger than the state.
        byte[] skipped = new byte[Math.Min(extension, 1 << 16)];
        for (long left = extension - HeadSize; left > 0; left -= skipped.Length)
        {
            await from.ReadExactlyAsync(skipped.AsMemory(0, (int)Math.Min(left, skipped.Length))).ConfigureAwait(false);
        }

        byte[] part = new byte[length];
        int read = extension == 0 ? first.Length : 0;
        first.AsSpan(0, read).CopyTo(part);
        await from.ReadExactlyAsync(part.AsMemory(read)).ConfigureAwait(false);
        return Read(part, onRules, further);
    }

    // What only tells the time is worth keeping too: time never goes back.
    private static EncodedSection[] SectionsOf(SessionTable sessions, LogRules? rules) =>
    [
        Whole(SnapshotSection.Sessions, sessions.Count == 0 && sessions.LogTime == TimeSpan.Zero ? [] : sessions.Encode()),
        Whole(SnapshotSection.Rules, rules is { IsNone: false } ? rules.Encode() : []),
    ];

    private static EncodedSection Whole(byte kind, ReadOnlyMemory<byte> bytes) => new(kind, bytes.Length, [bytes]);

    private static IEnumerable<ReadOnlyMemory<byte>> Prefix(IEnumerable<EncodedSection> all)
    {
        EncodedSection[] sections = [.. all.Where(section => section.Length > 0)];

        // Sections beyond 2 GiB could not be loaded, so the sum is meant to throw for them.
        yield return Head(1, sections.Sum(section => checked(HeadSize + (int)section.Length)));
        foreach (EncodedSection section in sections)
        {
            yield return Head(section.Kind, section.Length);
            foreach (ReadOnlyMemory<byte> piece in section.Pieces)
            {
                yield return piece;
            }
        }
    }

    private static byte[] Head(byte first, long length)
    {
        byte[] head = new byte[HeadSize];
        BinaryPrimitives.WriteUInt64LittleEndian(head, first | ((ulong)length >> 32 << 8) | ((ulong)length << 32));
        return head;
    }

    private static long LengthIn(ReadOnlySpan<byte> head) =>
        ((long)(BinaryPrimitives.ReadUInt32LittleEndian(head) >> 8) << 32) | BinaryPrimitives.ReadUInt32LittleEndian(head[4..]);

    private static long ExtensionSizeIn(byte[] head) =>
        head is [SnapshotSection.Extension, _, _, _, _, _, _, _] ? HeadSize + LengthIn(head) : 0;

    private static SessionTable Read(ReadOnlyMemory<byte> all, Action<LogRules>? onRules, List<SnapshotSection>? further)
    {
        ReadOnlySpan<byte> part = all.Span;
        SessionTable sessions = new();
        while (!part.IsEmpty)
        {
            int length = part.Length < HeadSize ? -1 : BinaryPrimitives.ReadInt32LittleEndian(part[4..]);
            if (length < 0 || length > part.Length - HeadSize)
            {
                throw new SnapshotUnusableException("the runtime's part of the snapshot is damaged");
            }

            if (part[0] == SnapshotSection.Sessions)
            {
                sessions = SessionTable.TryDecode(part.Slice(HeadSize, length), out SessionTable? table, out string? error)
                    ? table
                    : throw new SnapshotUnusableException($"the snapshot holds {error}");
            }
            else if (part[0] == SnapshotSection.Rules)
            {
                onRules?.Invoke(LogRules.Decode(part.Slice(HeadSize, length))
                    ?? throw new SnapshotUnusableException("the snapshot's version section is damaged"));
            }
            else
            {
                further?.Add(new(part[0], all.Slice(all.Length - part.Length + HeadSize, length)));
            }

            part = part[(HeadSize + length)..];
        }

        return sessions;
    }
}
