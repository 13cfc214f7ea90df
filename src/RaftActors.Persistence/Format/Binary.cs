using System.Text;

namespace RaftActors.Persistence.Format;

/// <summary>
/// The building blocks of all commands, requests and stored records. A number is a 64-bit varint. Text is UTF-8, and like bytes and lists
/// it follows its length.
/// </summary>
internal static class Binary
{
    /// <summary>Throws for an unpaired surrogate, which would otherwise make two persistence IDs equal.</summary>
    public static readonly UTF8Encoding Utf8 = new(encoderShouldEmitUTF8Identifier: false, throwOnInvalidBytes: true);

    // A larger buffer is not kept for the thread's next value.
    private const int MaxKeptBytes = 64 << 10;

    [ThreadStatic]
    private static BinaryWriter? _idle;

    [ThreadStatic]
    private static BinaryReader? _idleReader;

    public static byte[] Encode(Action<BinaryWriter> write) => Encode(write, static (write, to) => write(to));

    public static byte[] Encode<T>(T value, Action<T, BinaryWriter> write)
    {
        BinaryWriter to = _idle ?? new(new MemoryStream(), Utf8);
        MemoryStream bytes = (MemoryStream)to.BaseStream;
        _idle = null;
        bytes.SetLength(0);
        write(value, to);
        _idle = bytes.Capacity <= MaxKeptBytes ? to : null;
        return bytes.ToArray();
    }

    /// <exception cref="MalformedException">The bytes are not of this format.</exception>
    public static T Decode<T>(ArraySegment<byte> bytes, Func<BinaryReader, T> read)
    {
        // A reader that has failed may be in the middle of a character, and is not kept.
        BinaryReader from = _idleReader ?? new(new SegmentStream(), Utf8);
        SegmentStream stream = (SegmentStream)from.BaseStream;
        _idleReader = null;
        stream.Reset(bytes);
        try
        {
            T value = read(from);
            stream.Reset(ArraySegment<byte>.Empty);
            _idleReader = from;
            return value;
        }
        catch (Exception e) when (e is IOException or FormatException or DecoderFallbackException)
        {
            throw new MalformedException($"These bytes were not written by RaftActors.Persistence: {e.Message}", e);
        }
    }

    public static void WriteNumbers(this BinaryWriter to, params ReadOnlySpan<long> numbers)
    {
        foreach (long number in numbers)
        {
            to.Write7BitEncodedInt64(number);
        }
    }

    public static long ReadNumber(this BinaryReader from) => from.Read7BitEncodedInt64();

    public static void WriteBytes(this BinaryWriter to, ReadOnlySpan<byte> bytes)
    {
        to.WriteNumbers(bytes.Length);
        to.Write(bytes);
    }

    public static byte[] ReadBytes(this BinaryReader from) => from.ReadBytes(from.ReadCount());

    /// <summary>Like <see cref="ReadBytes"/>, but without a copy. Only within <see cref="Decode"/>.</summary>
    public static ArraySegment<byte> ReadSlice(this BinaryReader from) => ((SegmentStream)from.BaseStream).Slice(from.ReadCount());

    public static void WriteList<T>(this BinaryWriter to, IReadOnlyCollection<T> items, Action<T, BinaryWriter> write)
    {
        to.WriteNumbers(items.Count);
        foreach (T item in items)
        {
            write(item, to);
        }
    }

    public static T[] ReadList<T>(this BinaryReader from, Func<BinaryReader, T> read)
    {
        T[] items = from.ReadCount() is > 0 and var count ? new T[count] : [];
        for (int i = 0; i < items.Length; i++)
        {
            items[i] = read(from);
        }

        return items;
    }

    public static void WriteTexts(this BinaryWriter to, IReadOnlyCollection<string> texts) =>
        to.WriteList(texts, static (text, to) => to.Write(text));

    public static string[] ReadTexts(this BinaryReader from) => from.ReadList(static from => from.ReadString());

    /// <summary>Like <see cref="BinaryReader.ReadString"/>, but makes no string of a short ASCII text.</summary>
    public static void SkipText(this BinaryReader from)
    {
        const int MaxShort = 0x7F;
        long start = from.BaseStream.Position;
        int length = from.ReadByte();
        Span<byte> text = stackalloc byte[Math.Min(length, MaxShort)];
        if (length > MaxShort || from.Read(text) != length || !Ascii.IsValid(text))
        {
            from.BaseStream.Position = start;
            from.ReadString();
        }
    }

    /// <summary>A length, which must not make the reader allocate more than the bytes that are left could fill.</summary>
    public static int ReadCount(this BinaryReader from) =>
        from.ReadNumber() is >= 0 and var count && count <= from.BaseStream.Length - from.BaseStream.Position
            ? (int)count
            : throw new EndOfStreamException();
}
