using System.Buffers;
using System.Globalization;
using System.Text;
using System.Text.Unicode;
using RaftActors.Persistence.Format;

namespace RaftActors.Node.Records;

/// <summary>Formats events and snapshots as rows, details and JSON. A payload is text if it is UTF-8 without a NUL.</summary>
internal static class RecordText
{
    private const int BytesInCell = 120;
    private const int BytesInChunk = 3 << 16;

    public static string[] Header(bool ofEvents) => ofEvents
        ? ["EVENT", "OFFSET", "TIME", "TAGS", "WRITER", "SERIALIZER", "MANIFEST", "BYTES", "PAYLOAD"]
        : ["SNAPSHOT", "TIME", "SERIALIZER", "MANIFEST", "BYTES", "PAYLOAD"];

    /// <param name="record">The record.</param>
    /// <param name="bytes">At least the start of its payload.</param>
    public static string[] Row(JournalRecord record, byte[] bytes) =>
    [
        $"{record.Number}",
        .. record.Event is { } e ? [$"{record.Offset}", TimeOf(record), TagsOf(e), e.WriterGuid] : (string[])[TimeOf(record)],
        $"{SerializerOf(record)}",
        record.Payload.Manifest,
        $"{record.Payload.Content.Length}",
        Excerpt(record, bytes, 0, BytesInCell),
    ];

    /// <summary>A line for each field, and for up to <paramref name="count"/> bytes of the payload.</summary>
    public static string Details(JournalRecord record, byte[] bytes, int from, int count)
    {
        (string Name, object? Value)[] fields =
        [
            ("id", record.Id),
            (record.Kind, record.Number),
            ("offset", record.Event is null ? null : record.Offset),
            ("time", TimeOf(record)),
            ("tags", record.Event is { } e ? TagsOf(e) : null),
            ("writer", record.Event?.WriterGuid),
            ("serializer", SerializerOf(record) ?? (object)"none: the manifest names the type"),
            ("manifest", record.Payload.Manifest),
            ("adapter manifest", record.Event?.AdapterManifest is [_, ..] manifest ? manifest : null),
            ("bytes", record.Payload.Content.Length),
            ("payload", Excerpt(record, bytes, from, count)),
        ];
        return string.Join(Environment.NewLine, fields.Where(f => f.Value is not null)
            .Select(f => TerminalText.Escape($"  {f.Name,-18}{f.Value}").TrimEnd(' ')));
    }

    /// <summary>One line, with the whole payload.</summary>
    public static void WriteJson(TextWriter to, JournalRecord record, byte[] bytes)
    {
        (string, object?)[] ofEvent = record.Event is { } e
            ? [("offset", record.Offset), ("tags", e.Tags), ("writer", e.WriterGuid), ("adapter_manifest", e.AdapterManifest)]
            : [];
        bool isText = IsText(bytes, isCut: false);
        to.Write(JsonLine.Compact.Of(
        [
            ("id", record.Id), (record.Kind, record.Number), ("time", TimeOf(record)), .. ofEvent, ("serializer", SerializerOf(record)),
            ("manifest", record.Payload.Manifest), ("bytes", bytes.Length), (isText ? "text" : "base64", ""),
        ])[..^2]);

        // In pieces, as a snapshot can be larger than a string.
        for (int at = 0, end; at < bytes.Length; at = end)
        {
            end = Math.Min(at + BytesInChunk, bytes.Length);
            end = isText ? StartOfLetter(bytes, end) : end;
            to.Write(isText
                ? JsonLine.Quote(Encoding.UTF8.GetString(bytes, at, end - at))[1..^1]
                : Convert.ToBase64String(bytes, at, end - at));
        }

        to.WriteLine("\"}");
    }

    private static string Excerpt(JournalRecord record, byte[] bytes, int from, int count)
    {
        bool isText = IsText(bytes, isCut: bytes.Length < record.Payload.Content.Length);
        int end = (int)Math.Min((long)from + (isText ? count : count / 2), bytes.Length);
        (from, end) = isText ? (StartOfLetter(bytes, from), StartOfLetter(bytes, end)) : (from, end);
        ReadOnlySpan<byte> shown = bytes.AsSpan(from..end);
        return (isText ? "" : "hex ") + (from > 0 ? "…" : "")
            + (isText ? Encoding.UTF8.GetString(shown) : Convert.ToHexString(shown))
            + (end < record.Payload.Content.Length ? "…" : "");
    }

    private static bool IsText(byte[] bytes, bool isCut) => !bytes.Contains((byte)0) && (isCut
        ? Utf8.ToUtf16(bytes, new char[bytes.Length], out _, out _, replaceInvalidSequences: false, isFinalBlock: false)
            != OperationStatus.InvalidData
        : Utf8.IsValid(bytes));

    private static int StartOfLetter(byte[] text, int at)
    {
        while (at > 0 && at < text.Length && (text[at] & 0xC0) == 0x80)
        {
            at--;
        }

        return at;
    }

    private static int? SerializerOf(JournalRecord record) =>
        record.Payload.SerializerId == Payload.ByType ? null : record.Payload.SerializerId;

    private static string TagsOf(EventRecord record) => string.Join(',', record.Tags);

    // An imported row may have any number there.
    private static string TimeOf(JournalRecord record) => record.Ticks >= 0 && record.Ticks <= DateTime.MaxValue.Ticks
        ? new DateTime(record.Ticks, DateTimeKind.Utc).ToString("yyyy-MM-dd'T'HH:mm:ss.fff'Z'", CultureInfo.InvariantCulture)
        : $"{record.Ticks}";
}
