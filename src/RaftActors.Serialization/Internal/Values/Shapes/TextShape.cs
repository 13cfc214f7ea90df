using System.Buffers;
using System.Text;
using System.Text.Json;

namespace RaftActors.Internal.Values.Shapes;

/// <summary>A type that is stored as text. JSON cannot hold half a surrogate pair, so such text is an array of UTF-16 code units.</summary>
internal sealed class TextShape<T>(Func<T, string> format, Func<string, T> parse, bool isMutable = false) : ScalarShape<T>
    where T : notnull
{
    public override bool HasIdentity => isMutable;

    public override object Detach(object value) => format((T)value);

    public override void WriteValue(ValueWriter writer, T value)
    {
        string text = (isMutable ? (string?)writer.Capture?.CopyOf(value) : null) ?? format(value);
        if (IsWellFormed(text))
        {
            writer.Json.WriteStringValue(text);
            return;
        }

        writer.Json.WriteStartArray();
        foreach (char unit in text)
        {
            writer.Json.WriteNumberValue(unit);
        }

        writer.Json.WriteEndArray();
    }

    public override T ReadValue(ref Utf8JsonReader json)
    {
        if (json.TokenType != JsonTokenType.StartArray)
        {
            return parse(json.GetString()!);
        }

        StringBuilder text = new();
        while (json.Read() && json.TokenType != JsonTokenType.EndArray)
        {
            text.Append((char)json.GetUInt16());
        }

        return parse(text.ToString());
    }

    public override int ReadPrefix(ReadOnlySpan<byte> json, out T value)
    {
        if (json is [(byte)'"', .. var rest] && UnescapedText.Read(rest, out int length) is { } text)
        {
            value = parse(text);
            return length + 2;
        }

        return base.ReadPrefix(json, out value);
    }

    private static bool IsWellFormed(ReadOnlySpan<char> text)
    {
        while (text.IndexOfAnyInRange('\ud800', '\udfff') is >= 0 and int at)
        {
            if (Rune.DecodeFromUtf16(text[at..], out _, out int length) != OperationStatus.Done)
            {
                return false;
            }

            text = text[(at + length)..];
        }

        return true;
    }
}
