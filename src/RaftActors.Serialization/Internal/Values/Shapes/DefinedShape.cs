using System.Collections.Concurrent;
using System.IO.Compression;
using System.Runtime.CompilerServices;
using System.Text;
using System.Text.Json;

namespace RaftActors.Internal.Values.Shapes;

/// <summary>
/// A value whose name each machine resolves in a database of its own, such as a time zone. The writer's definition is stored with the
/// first use of the name, compressed, under <see cref="Tags.Static"/>. Digests skip that tag and go by the name.
/// </summary>
/// <param name="type">The type of the values.</param>
/// <param name="source">Defines and recreates them.</param>
internal sealed class DefinedShape(Type type, IDefinitions source) : Shape(type)
{
    private const int MaxCached = 1024;
    private const int MaxDefinitionBytes = 1 << 20;

    private readonly ConditionalWeakTable<object, string> _definitions = [];
    private readonly ConcurrentDictionary<(string Name, string Definition), object> _values = new();

    /// <summary>The definition to write in front of a value; null if it needs none, or was the last one written for the name.</summary>
    public string? Announce(object value, ValueWriter writer)
    {
        if (!_definitions.TryGetValue(value, out string? definition))
        {
            definition = writer.Memo.Of(value, v => source.Define(v) is { } text ? Compress(text) : string.Empty);
            if (source.IsImmutable(value))
            {
                _definitions.AddOrUpdate(value, definition);
            }
        }

        (Type, string) key = (Type, source.NameOf(value));
        bool isNew = !string.Equals(writer.Definitions.GetValueOrDefault(key, string.Empty), definition, StringComparison.Ordinal);
        return isNew ? writer.Definitions[key] = definition : null;
    }

    public bool IsImmutable(object value) => source.IsImmutable(value);

    public override void Write(ValueWriter writer, object value) => writer.Json.WriteStringValue(source.NameOf(value));

    public override object Read(ref Utf8JsonReader json, ValueReader reader) => Read(ref json, reader, null);

    public object Read(ref Utf8JsonReader json, ValueReader reader, string? definition)
    {
        string name = json.GetString()!;
        if (definition is null && reader.Defined.TryGetValue((Type, name), out object? earlier))
        {
            return earlier;
        }

        return reader.Defined[(Type, name)] = string.IsNullOrEmpty(definition) ? source.Resolve(name, null) : Recreate(name, definition);
    }

    private static string Compress(string text)
    {
        byte[] bytes = Encoding.UTF8.GetBytes(text), packed = new byte[BrotliEncoder.GetMaxCompressedLength(bytes.Length)];
        return bytes.Length <= MaxDefinitionBytes && BrotliEncoder.TryCompress(bytes, packed, out int length, quality: 5, window: 16)
            ? Convert.ToBase64String(packed, 0, length)
            : throw new NotSupportedException("its definition is larger than 1 MiB.");
    }

    private object Recreate(string name, string definition)
    {
        if (_values.TryGetValue((name, definition), out object? known))
        {
            return known;
        }

        byte[] text = new byte[MaxDefinitionBytes];
        object value = BrotliDecoder.TryDecompress(Convert.FromBase64String(definition), text, out int length)
            ? source.Resolve(name, Encoding.UTF8.GetString(text, 0, length))
            : throw new JsonException($"The definition of '{name}' is damaged.");

        // This member can then write the value in its snapshots, whether or not its machine knows the name.
        _definitions.AddOrUpdate(value, definition);
        if (_values.Count >= MaxCached)
        {
            _values.Clear();
        }

        return _values[(name, definition)] = value;
    }
}
