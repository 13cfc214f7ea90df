using System.Text.Json;

namespace RaftActors.Internal.Values.Shapes;

/// <summary>Reads the pairs of a state's dictionary without boxing its keys, and without a buffer that doubles.</summary>
internal abstract class PairReader
{
    /// <summary>Returns what adds the pairs to a dictionary.</summary>
    public abstract Action<object> Read(ref Utf8JsonReader json, ValueReader reader, Shape keys, Shape values);

    internal sealed class Of<TKey, TValue> : PairReader
        where TKey : notnull
    {
        public override Action<object> Read(ref Utf8JsonReader json, ValueReader reader, Shape keys, Shape values)
        {
            Tags.Expect(ref json, JsonTokenType.StartArray);
            ScalarShape<TKey>? scalar = keys as ScalarShape<TKey>;
            Chunks<KeyValuePair<TKey, TValue>> pairs = new();
            while (json.Read() && json.TokenType != JsonTokenType.EndArray)
            {
                Tags.Expect(ref json, JsonTokenType.StartArray);
                json.Read();
                TKey key = scalar is not null && json.TokenType is JsonTokenType.Number or JsonTokenType.String
                    ? scalar.ReadValue(ref json)
                    : (TKey)reader.Read(ref json, keys)!;
                json.Read();
                pairs.Add(new(key, (TValue)reader.Read(ref json, values)!));
                json.Read();
                Tags.Expect(ref json, JsonTokenType.EndArray);
            }

            return collection => Fill((IDictionary<TKey, TValue>)collection, pairs);
        }

        private static void Fill(IDictionary<TKey, TValue> dictionary, Chunks<KeyValuePair<TKey, TValue>> pairs)
        {
            (dictionary as Dictionary<TKey, TValue>)?.EnsureCapacity(pairs.Count);
            for (int i = 0; i < pairs.Count; i++)
            {
                (TKey key, TValue value) = pairs[i];
                dictionary.Add(key, value);
            }
        }
    }
}
