using System.Collections;
using System.Text.Json;

namespace RaftActors.Internal.Values.Shapes;

/// <summary>An array. One with several dimensions stores their lengths, then its elements row by row.</summary>
internal sealed class ArrayShape(Type type) : Shape(type)
{
    public override bool HasIdentity => true;

    public override IEnumerable<(string? Name, Type Type)> Parts => [(null, Type.GetElementType()!)];

    private Shape Element => field ??= Of(Type.GetElementType()!);

    public override void Write(ValueWriter writer, object value)
    {
        Array array = (Array)value;
        IEnumerable items = writer.Capture?.ItemsOf(array) ?? array;
        if (Type.IsSZArray)
        {
            writer.WriteSequence(array, items, Element);
            return;
        }

        writer.Json.WriteStartObject();
        writer.Json.WriteStartArray(Tags.Lengths);
        for (int dimension = 0; dimension < array.Rank; dimension++)
        {
            writer.Json.WriteNumberValue(array.GetLowerBound(dimension) == 0
                ? array.GetLength(dimension)
                : throw new NotSupportedException("the array does not start at index 0."));
        }

        writer.Json.WriteEndArray();
        writer.Json.WritePropertyName(Tags.List);
        writer.WriteItems(items, Element, null, keepsAll: true);
        writer.Json.WriteEndObject();
    }

    public override object Read(ref Utf8JsonReader json, ValueReader reader)
    {
        List<int> lengths = [];
        if (!Type.IsSZArray)
        {
            json.Read();
            Tags.Expect(ref json, Tags.Lengths);
            while (json.Read() && json.TokenType != JsonTokenType.EndArray)
            {
                lengths.Add(json.GetInt32());
            }

            json.Read();
            Tags.Expect(ref json, Tags.List);
        }

        // Counted first: an element may refer to the array, and stored lengths must not decide how much is allocated.
        int count = Count(json);
        if (Type.IsSZArray)
        {
            lengths.Add(count);
        }
        else if (lengths.Aggregate(1L, (product, length) => checked(product * length)) != count)
        {
            throw new JsonException("The lengths of an array do not match its elements.");
        }

        Array array = reader.Created(Array.CreateInstanceFromArrayType(Type, lengths.ToArray()));
        int[] index = new int[lengths.Count];
        while (json.Read() && json.TokenType != JsonTokenType.EndArray)
        {
            array.SetValue(reader.Read(ref json, Element), index);
            for (int dimension = index.Length - 1; dimension >= 0 && ++index[dimension] == lengths[dimension]; dimension--)
            {
                index[dimension] = 0;
            }
        }

        if (!Type.IsSZArray)
        {
            Tags.ExpectEnd(ref json);
        }

        return array;
    }

    private static int Count(Utf8JsonReader json)
    {
        Tags.Expect(ref json, JsonTokenType.StartArray);
        int count = 0;
        for (; json.Read() && json.TokenType != JsonTokenType.EndArray; count++)
        {
            json.Skip();
        }

        return count;
    }
}
