using System.Collections;
using System.Collections.Concurrent;
using System.Reflection;
using System.Runtime.CompilerServices;
using Newtonsoft.Json;
using Newtonsoft.Json.Serialization;

namespace RaftActors.Internal.Values.Legacy;

/// <summary>Json.NET contracts for the old format. They read like Akka's, and also follow <see cref="FormerNameAttribute"/>.</summary>
/// <param name="recovers">Also reads what Akka's serializer writes but then drops, reverses or fails on.</param>
internal sealed class LegacyContracts(bool recovers) : DefaultContractResolver
{
    private static readonly Comparer<string> Undecided = Comparer<string>.Create(string.CompareOrdinal);

    public static LegacyContracts Faithful { get; } = new(recovers: false);

    public static LegacyContracts Recovering { get; } = new(recovers: true);

    protected override JsonProperty CreateProperty(MemberInfo member, MemberSerialization memberSerialization)
    {
        JsonProperty property = base.CreateProperty(member, memberSerialization);
        property.Writable |= member is PropertyInfo { SetMethod: not null };
        return property;
    }

    protected override JsonObjectContract CreateObjectContract(Type objectType)
    {
        JsonObjectContract contract = base.CreateObjectContract(objectType);
        if (ApplicationTypes.IsFramework(objectType.Assembly))
        {
            return contract;
        }

        foreach (StoredMember member in StoredMember.Of(objectType))
        {
            foreach (string former in member.FormerNames.Where(n => !contract.Properties.Contains(n)))
            {
                contract.Properties.Add(Assigning(member.Field, new JsonProperty { PropertyName = former, DeclaringType = objectType }));
            }

            string name = member.Property?.Name ?? member.Field.Name;
            JsonProperty? property = contract.Properties.FirstOrDefault(p => name.Equals(p.UnderlyingName, StringComparison.Ordinal));
            if (recovers && property is { Writable: false, Ignored: false } && member.Field.FieldType.IsAssignableTo(property.PropertyType))
            {
                // Filling the dictionary or set that the initializer has made keeps its comparer.
                bool isKeyed = CollectionShapes.Find(member.Field.FieldType) is { IsMutable: true, Keys: not null };
                Assigning(member.Field, property).ObjectCreationHandling = isKeyed ? ObjectCreationHandling.Reuse : null;
                property.ValueProvider = new Recovered(member.Field);
            }
        }

        if (recovers && !objectType.IsAbstract && contract is { DefaultCreator: null, OverrideCreator: null, CreatorParameters.Count: 0 })
        {
            contract.DefaultCreator = () => RuntimeHelpers.GetUninitializedObject(objectType);
            contract.DefaultCreatorNonPublic = false;
        }

        return contract;
    }

    protected override JsonContract CreateContract(Type objectType)
    {
        JsonContract contract = base.CreateContract(objectType);
        if (!recovers || CollectionShapes.Find(objectType) is not { IsMutable: true } shape)
        {
            return contract;
        }

        Type definition = ShapeAnalysis.Definition(objectType);
        if (contract is JsonArrayContract stack && (definition == typeof(Stack<>) || definition == typeof(ConcurrentStack<>)))
        {
            stack.HasParameterizedCreator = true;
            stack.OverrideCreator = arguments =>
            {
                object created = shape.Create(null);
                shape.Fill!(created, [.. ((IEnumerable)arguments[0]!).Cast<object?>().Reverse()]);
                return created;
            };
        }
        else if (contract is JsonArrayContract or JsonDictionaryContract && shape.Keys?.ComparerType == typeof(IComparer<string>))
        {
            contract.DefaultCreator = () => shape.Create(Undecided);
            contract.OnDeserializedCallbacks.Add((sorted, _) => ChooseComparer(shape, sorted));
        }

        return contract;
    }

    // The comparer was not stored. The default one follows the culture; if it merges keys, it cannot have been the original.
    private static void ChooseComparer(CollectionShape shape, object sorted)
    {
        if (ReferenceEquals(shape.Keys!.ComparerOf(sorted), Undecided))
        {
            string[] keys = [.. ((sorted as IDictionary)?.Keys ?? (IEnumerable)sorted).Cast<string>()];
            bool merges = new SortedSet<string>(keys, Comparer<string>.Default).Count < keys.Length;
            shape.Copy(sorted, sorted, merges ? StringComparer.Ordinal : null);
        }
    }

    private static JsonProperty Assigning(FieldInfo field, JsonProperty property)
    {
        property.PropertyType = field.FieldType;
        property.ValueProvider = new ReflectionValueProvider(field);
        property.Writable = true;
        return property;
    }

    /// <summary>
    /// Release 0.2.0 did not read a get-only collection, so a program may refill it from constructors, setters or callbacks. Now that it
    /// is read, those would add each item a second time.
    /// </summary>
    private sealed class Recovered(FieldInfo field) : IValueProvider
    {
        public object? GetValue(object target) => field.GetValue(target);

        public void SetValue(object target, object? value)
        {
            field.SetValue(target, value);
            if (value is not null && Shape.OfInstance(value.GetType()) is CollectionShape shape)
            {
                LegacyReader.AtEnd(Contents.Save(value, shape, []));
            }
        }
    }
}
