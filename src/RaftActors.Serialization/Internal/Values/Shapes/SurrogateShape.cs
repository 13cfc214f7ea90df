using System.Runtime.CompilerServices;
using System.Text.Json;

namespace RaftActors.Internal.Values.Shapes;

/// <summary>A framework type that is stored as another value, from which its public API can rebuild it.</summary>
internal sealed class SurrogateShape<T, TStored>(Func<T, TStored> store, Func<TStored, T> rebuild) : Shape(typeof(T))
    where T : class
{
    public override bool HasIdentity => true;

    public override IEnumerable<(string? Name, Type Type)> Parts => [(null, typeof(TStored))];

    private Shape Stored => field ??= Of(typeof(TStored));

    public override object Detach(object value) => new StrongBox<object?>(store((T)value));

    public override void Write(ValueWriter writer, object value)
    {
        writer.Traits |= ValueTraits.NeedsReadBack;
        writer.Json.WriteStartArray();
        writer.Write(writer.Capture?.CopyOf(value) is StrongBox<object?> captured ? captured.Value : store((T)value), Stored);
        writer.Json.WriteEndArray();
    }

    public override object Read(ref Utf8JsonReader json, ValueReader reader)
    {
        Tags.Expect(ref json, JsonTokenType.StartArray);
        json.Read();
        T value = rebuild((TStored)reader.Read(ref json, Stored)!);
        json.Read();
        Tags.Expect(ref json, JsonTokenType.EndArray);
        return value;
    }
}
