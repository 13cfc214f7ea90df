using System.Text;
using System.Text.Json;

namespace RaftActors.Internal.Values;

/// <summary>
/// The reserved property names of the format. Users' text is never a property name, so it cannot be mistaken for one. Names with
/// <c>$</c> form an envelope around a value, in the order given here; names with <c>#</c> are part of a value.
/// </summary>
internal static class Tags
{
    /// <summary>As the value of <see cref="Static"/>: the object was written after its <c>[OnSerializing]</c> callbacks.</summary>
    public const string Packed = "#packed";

    /// <summary>The instance that was written earlier with this <see cref="Id"/>. Nothing follows.</summary>
    public static ReadOnlySpan<byte> Ref => "$ref"u8;

    /// <summary>The concrete type, if it is not the declared one.</summary>
    public static ReadOnlySpan<byte> Type => "$type"u8;

    public static ReadOnlySpan<byte> Id => "$id"u8;

    /// <summary>
    /// The static member that holds this instance. Inside another such instance, no value follows. For a <see cref="DefinedShape"/>, the
    /// definition of the name that follows. For a view, its link (<see cref="ViewLinks"/>). Readers ignore a name that they do not know.
    /// </summary>
    public static ReadOnlySpan<byte> Static => "$static"u8;

    public static ReadOnlySpan<byte> Value => "$value"u8;

    public static ReadOnlySpan<byte> Equality => "#equality"u8;

    public static ReadOnlySpan<byte> Order => "#order"u8;

    public static ReadOnlySpan<byte> Lengths => "#lengths"u8;

    /// <summary>Items whose order is part of the value.</summary>
    public static ReadOnlySpan<byte> List => "#list"u8;

    /// <summary>Items whose order is not compared.</summary>
    public static ReadOnlySpan<byte> Set => "#set"u8;

    public static ReadOnlySpan<byte> Actor => "#actor"u8;

    /// <summary>Moves to the value of the current property if it has this name.</summary>
    public static bool Take(ref Utf8JsonReader json, ReadOnlySpan<byte> tag) =>
        json.TokenType == JsonTokenType.PropertyName && json.ValueTextEquals(tag) && json.Read();

    public static void Expect(ref Utf8JsonReader json, ReadOnlySpan<byte> tag)
    {
        if (!Take(ref json, tag))
        {
            throw new JsonException($"Expected the property {Encoding.UTF8.GetString(tag)}.");
        }
    }

    public static void Expect(ref Utf8JsonReader json, JsonTokenType token)
    {
        if (json.TokenType != token)
        {
            throw new JsonException($"Expected {token}, found {json.TokenType}.");
        }
    }

    public static void ExpectEnd(ref Utf8JsonReader json)
    {
        json.Read();
        Expect(ref json, JsonTokenType.EndObject);
    }
}
