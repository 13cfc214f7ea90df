using System.Reflection;
using System.Text;
using System.Text.Json;
using Akka.Actor;

namespace RaftActors.Internal.Values;

/// <summary>
/// The current format of typed values: the byte 3, the type's name (<see cref="TypeNames"/>), a space, and UTF-8 JSON without whitespace
/// (<see cref="Tags"/>). For example: <c>Shop/Change {"Item":"nails","By":5}</c>.
/// </summary>
internal static class ValueFormat
{
    public const byte Kind = 3;
    public const byte Separator = (byte)' ';

    /// <summary>A value takes up to four levels of JSON: envelope, collection, items and pair.</summary>
    public const int MaxJsonDepth = (4 * ValueWriter.MaxDepth) + 8;

    /// <exception cref="RaftSerializationException">The value would not arrive unchanged.</exception>
    public static byte[] Encode(object value, Shape declared, ValueUse use, ExtendedActorSystem system)
    {
        byte[] bytes = Encode(value, declared, use, system, out Action? readBack);
        readBack?.Invoke();
        return bytes;
    }

    /// <summary>Leaves the check that the bytes read back equal to the caller. That check does not touch the value.</summary>
    public static byte[] Encode(object value, Shape declared, ValueUse use, ExtendedActorSystem system, out Action? readBack)
    {
        using ValueWriter writer = ValueWriter.Rent(system, use);
        byte[] bytes = writer.WriteRoot(value, declared).ToArray();
        readBack = use == ValueUse.State || (use == ValueUse.Request && (writer.Traits & ValueTraits.NeedsReadBack) != 0)
            ? ReadingBack(bytes, value.GetType(), declared, use == ValueUse.State ? Subscriptions.Among(writer.Seen) : null, system)
            : null;
        return bytes;
    }

    /// <summary>Does not check that the bytes read back equal.</summary>
    public static byte[] Write(object value, Shape declared, ValueUse use, ExtendedActorSystem system) =>
        Write(value, declared, use, system, out _);

    public static byte[] Write(object value, Shape declared, ValueUse use, ExtendedActorSystem system, out ValueTraits traits)
    {
        using ValueWriter writer = ValueWriter.Rent(system, use);
        byte[] bytes = writer.WriteRoot(value, declared).ToArray();
        traits = writer.Traits;
        return bytes;
    }

    public static object Decode(ReadOnlyMemory<byte> bytes, Shape declared, ValueUse use, ExtendedActorSystem system)
    {
        Shape shape = ShapeOf(bytes.Span, declared, out int start);
        return TryReadFlat(shape, bytes.Span[start..]) ?? new ValueReader(bytes[start..], system, use).ReadRoot(shape);
    }

    /// <summary>The type that a value names, and where its JSON starts.</summary>
    public static Shape ShapeOf(ReadOnlySpan<byte> bytes, Shape declared, out int start)
    {
        start = bytes.IndexOf(Separator) + 1;
        return start > 2
            ? declared.Names.Resolve(bytes[1..(start - 1)])
            : throw new InvalidDataException("A typed value does not start with the name of its type.");
    }

    /// <summary>A reader at the first token.</summary>
    public static Utf8JsonReader Open(ReadOnlySpan<byte> bytes)
    {
        Utf8JsonReader json = new(bytes, new JsonReaderOptions { MaxDepth = MaxJsonDepth });
        json.Read();
        return json;
    }

    public static bool AreEqual(object? first, object? second, ExtendedActorSystem system) => ReferenceEquals(first, second)
        || (first is not null && Difference(
            Write(first, Shape.Any, ValueUse.Comparison, system, out _), second, Shape.Any, EqualityMode.Exact, system) is null);

    /// <summary>Whether a value that was read is a copy of one of the <see cref="StaticInstances"/>.</summary>
    public static bool HasContentOf(object constant, object value, ExtendedActorSystem system)
    {
        return Digest(constant) == Digest(value);

        ulong Digest(object instance)
        {
            using ValueWriter writer = ValueWriter.Rent(system, ValueUse.Comparison);
            return ValueDigest.Of(writer.WriteContent(instance), EqualityMode.Exact);
        }
    }

    /// <summary>Null if the value is like the encoded one; otherwise the place where they first differ.</summary>
    public static string? Difference(
        ReadOnlySpan<byte> expected, object? value, Shape declared, EqualityMode mode, ExtendedActorSystem system)
    {
        if (value is null)
        {
            return "it becomes null";
        }

        using ValueWriter writer = ValueWriter.Rent(system, ValueUse.Comparison);
        ReadOnlySpan<byte> actual = writer.WriteRoot(value, declared);
        return expected.SequenceEqual(actual) || ValueDigest.Of(expected, mode) == ValueDigest.Of(actual, mode)
            ? null
            : Contrast(expected, actual);
    }

    public static string Contrast(ReadOnlySpan<byte> expected, ReadOnlySpan<byte> actual)
    {
        int from = Math.Max(1, expected.CommonPrefixLength(actual) - 60);
        return $"`{Excerpt(expected[from..], 120)}` becomes `{Excerpt(actual[from..], 120)}`";
    }

    public static string Excerpt(ReadOnlySpan<byte> text, int maxBytes) =>
        text.Length <= maxBytes ? Encoding.UTF8.GetString(text) : Encoding.UTF8.GetString(text[..maxBytes]) + "...";

    /// <exception cref="RaftSerializationException">The bytes do not read back equal, or one of the subscriptions is lost.</exception>
    public static void ReadBack(
        ReadOnlyMemory<byte> bytes, Type type, Shape declared, List<FieldInfo>? subscriptions, ExtendedActorSystem system)
    {
        string? difference;
        try
        {
            object copy = Decode(bytes, declared, ValueUse.Comparison, system);
            difference = Difference(bytes.Span, copy, declared, EqualityMode.Exact, system);
            if (difference is null && subscriptions is { Count: > 0 })
            {
                using ValueWriter writer = ValueWriter.Rent(system, ValueUse.Comparison);
                writer.WriteRoot(copy, declared);
                difference = Subscriptions.Lost(subscriptions, Subscriptions.Among(writer.Seen));
            }
        }
        catch (InvalidDataException e)
        {
            difference = e.InnerException?.Message ?? e.Message;
        }

        if (difference is not null)
        {
            throw new RaftSerializationException($"{TypeNames.Display(type)} does not read back as it was written: {difference}");
        }
    }

    private static object? TryReadFlat(Shape shape, ReadOnlySpan<byte> json)
    {
        try
        {
            return shape.ReadFlat(json);
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            // The reader decides, and names the member.
            return null;
        }
    }

    // A method of its own, so that the closure is allocated only for values that are read back.
    private static Action ReadingBack(byte[] bytes, Type type, Shape declared, List<FieldInfo>? events, ExtendedActorSystem system) =>
        () => ReadBack(bytes, type, declared, events, system);
}
