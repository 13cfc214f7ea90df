using System.Collections;
using System.Collections.Concurrent;
using System.Reflection.Metadata;
using Akka.Serialization;
using Newtonsoft.Json;
using Newtonsoft.Json.Serialization;

namespace RaftActors.Internal.Values.Legacy;

/// <summary>Reads one value that Akka's JSON serializer wrote, with that serializer's settings. It also finds types that moved.</summary>
internal sealed class LegacyReader(string text, Shape declared, bool recovers)
    : JsonTextReader(new StringReader(text)), ISerializationBinder
{
    private static readonly DefaultSerializationBinder DefaultBinder = new();
    private static readonly ConcurrentDictionary<(string Name, Type Declared), Type> Moved = new();

    // Contracts are shared, and Json.NET does not tell a value provider which reader it works for.
    [ThreadStatic]
    private static List<Action>? _atEnd;

    private ISerializationBinder _binder = DefaultBinder;
    private bool _isAtKeys;

    /// <summary>Runs an action when the value that this thread is reading is complete.</summary>
    public static void AtEnd(Action? action)
    {
        if (action is not null)
        {
            _atEnd?.Add(action);
        }
    }

    public object? Deserialize(NewtonSoftJsonSerializer akka)
    {
        JsonSerializer serializer = JsonSerializer.CreateDefault(akka.Settings);
        _binder = akka.Settings.SerializationBinder ?? DefaultBinder;
        serializer.SerializationBinder = this;
        if (serializer.ContractResolver.GetType().Assembly == typeof(NewtonSoftJsonSerializer).Assembly)
        {
            serializer.ContractResolver = recovers ? LegacyContracts.Recovering : LegacyContracts.Faithful;
        }

        List<Action>? outer = _atEnd;
        try
        {
            _atEnd = [];

            // A bare JSON value, such as an enum or a Guid, does not name its type.
            Type type = text.StartsWith('{') || declared is AbstractShape ? typeof(object) : declared.Type;
            object? value = serializer.Deserialize(this, type);
            _atEnd.ForEach(static action => action());
            return value;
        }
        catch (JsonSerializationException e) when (e.InnerException is NewerVersionNeededException unknown)
        {
            throw new NewerVersionNeededException(unknown.Message);
        }
        finally
        {
            _atEnd = outer;
        }
    }

    // Json.NET takes leading keys such as "$type" for its own metadata, up to the first token that is not a property name.
    public override bool Read()
    {
        if (!_isAtKeys)
        {
            return base.Read();
        }

        _isAtKeys = false;
        SetToken(JsonToken.Comment, string.Empty);
        return true;
    }

    public Type BindToType(string? assemblyName, string typeName)
    {
        string name = assemblyName is null ? typeName : $"{typeName}, {assemblyName}";
        if (!Moved.TryGetValue((name, declared.Type), out Type? type))
        {
            try
            {
                type = _binder.BindToType(assemblyName, typeName);
            }
            catch (Exception e) when (_binder == DefaultBinder && e is JsonSerializationException or IOException or TypeLoadException)
            {
                type = Moved[(name, declared.Type)] = Find(TypeName.Parse(name, new TypeNameParseOptions { MaxNodes = 100 }), 0);
            }
        }

        _isAtKeys = recovers && type.IsAssignableTo(typeof(IDictionary));
        return recovers && Shape.OfInstance(type) is CollectionShape collection ? collection.Type : type;
    }

    public void BindToName(Type serializedType, out string? assemblyName, out string? typeName) =>
        _binder.BindToName(serializedType, out assemblyName, out typeName);

    private Type Find(TypeName name, int arity)
    {
        if (name.IsArray)
        {
            Type element = Find(name.GetElementType(), 0);
            return name.IsSZArray ? element.MakeArrayType() : element.MakeArrayType(name.GetArrayRank());
        }

        if (name.IsConstructedGenericType)
        {
            Type[] arguments = [.. name.GetGenericArguments().Select(a => Find(a, 0))];
            return Find(name.GetGenericTypeDefinition(), arguments.Length).MakeGenericType(arguments);
        }

        // The types of collection expressions exist only in the assembly that used one.
        return name.Name.StartsWith("<>z__", StringComparison.Ordinal)
            ? typeof(List<>)
            : Type.GetType(name.AssemblyQualifiedName) ?? declared.Names.FindMoved(name.FullName, arity);
    }
}
