using System.Reflection;
using System.Text.Json;
using System.Text.Json.Serialization;

namespace RaftActors.Internal.Values;

/// <summary>
/// What System.Text.Json sees in place of an application's object. It hides interfaces and attributes that were meant for other uses,
/// such as HTTP, and records which members the stored data had.
/// </summary>
internal abstract class Fields
{
    private ulong _first64;
    private HashSet<int>? _others;

    [JsonExtensionData]
    [JsonPropertyName("#unknown")]
    public Dictionary<string, JsonElement>? Unknown { get; set; }

    internal object Instance { get; init; } = null!;

    /// <summary>The content of the collection that the type derives from.</summary>
    internal object? Items { get; set; }

    internal int Count => (int)ulong.PopCount(_first64) + (_others?.Count ?? 0);

    internal bool Has(int member) => member < 64 ? (_first64 & (1UL << member)) != 0 : _others?.Contains(member) == true;

    internal void Set(int member, FieldInfo field, object? value)
    {
        if (value is null && field.FieldType.IsValueType && Nullable.GetUnderlyingType(field.FieldType) is null)
        {
            throw new JsonException($"{StoredMember.NameOf(field.Name)} cannot be null.");
        }

        field.SetValue(Instance, value);
        if (member < 64)
        {
            _first64 |= 1UL << member;
        }
        else
        {
            (_others ??= []).Add(member);
        }
    }
}

/// <summary>Gives each application type a contract of its own.</summary>
internal sealed class Fields<T> : Fields;
