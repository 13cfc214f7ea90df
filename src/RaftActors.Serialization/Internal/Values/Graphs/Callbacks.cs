using System.Collections.ObjectModel;
using System.Reflection;
using System.Runtime.Serialization;

namespace RaftActors.Internal.Values.Graphs;

/// <summary>
/// The serialization callbacks of a type, those of base classes first. They exist to carry and rebuild what is not stored. Where every
/// field that a type leads to is stored, the fields alone are exact, and the callbacks are not called.
/// </summary>
internal sealed class Callbacks
{
    private const BindingFlags Own = BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic | BindingFlags.DeclaredOnly;

    private readonly MethodInfo[] _serializing;
    private readonly MethodInfo[] _serialized;
    private readonly MethodInfo[] _deserializing;

    public Callbacks(Type type)
    {
        _serializing = Find(type, typeof(OnSerializingAttribute));
        _serialized = Find(type, typeof(OnSerializedAttribute));
        _deserializing = Find(type, typeof(OnDeserializingAttribute));
        Deserialized = Array.ConvertAll(
            Find(type, typeof(OnDeserializedAttribute)),
            m => new Reading(instance => Call([m], instance), MayRewrite: !m.IsPrivate || m.DeclaringType == type));

        // Dictionary and HashSet implement the interface for their own old format.
        HasFinal = type.IsAssignableTo(typeof(IDeserializationCallback))
            && !ApplicationTypes.IsFramework(type.GetInterfaceMap(typeof(IDeserializationCallback)).TargetMethods[0].Module.Assembly);
        bool writes = _serializing.Length + _serialized.Length > 0, reads = Deserialized.Length > 0 || HasFinal;
        bool areNeeded = (writes || reads) && ShapeAnalysis.Reachable(type, withSubtypes: true).Any(r => MayExclude(r.Shape));
        (Packs, Unpacks) = (writes && areNeeded, reads && areNeeded);
    }

    public static Reading Final { get; } =
        new(static instance => ((IDeserializationCallback)instance).OnDeserialization(null), MayRewrite: false);

    /// <summary>Whether writing calls the callbacks.</summary>
    public bool Packs { get; }

    /// <summary>Whether reading calls them even if the data has all members.</summary>
    public bool Unpacks { get; }

    /// <summary>Whether the callbacks for reading may rely on members that are only filled for writing.</summary>
    public bool HasSerializing => _serializing.Length > 0;

    public Reading[] Deserialized { get; }

    /// <summary>Whether the type has an <see cref="IDeserializationCallback"/>, which waits for the whole value.</summary>
    public bool HasFinal { get; }

    public void OnSerializing(object instance) => Call(_serializing, instance);

    public void OnSerialized(object instance) => Call(_serialized, instance);

    public void OnDeserializing(object instance) => Call(_deserializing, instance);

    private static bool MayExclude(Shape shape) => shape is ObjectShape { HasIgnored: true } || shape.Type == typeof(object)
        || ShapeAnalysis.Definition(shape.Type) == typeof(ObservableCollection<>)
        || (shape is AbstractShape && shape.Type.GenericTypeArguments.Any(item =>
            ShapeAnalysis.Reachable(item, withSubtypes: true).Any(r => r.Shape is ObjectShape { HasIgnored: true } or AbstractShape)));

    // An override and the method that it overrides are one callback.
    private static MethodInfo[] Find(Type? type, Type attribute) => type is null || ApplicationTypes.IsFramework(type.Assembly) ? [] :
    [
        .. Find(type.BaseType, attribute).Concat(type.GetMethods(Own).Where(m => m.IsDefined(attribute)).OrderBy(m => m.MetadataToken))
            .DistinctBy(m => m.GetBaseDefinition().MethodHandle),
    ];

    private static void Call(MethodInfo[] callbacks, object instance)
    {
        foreach (MethodInfo callback in callbacks)
        {
            callback.Invoke(instance, BindingFlags.DoNotWrapExceptions, null, new object?[callback.GetParameters().Length], null);
        }
    }

    /// <summary>A callback that follows the reading of an object.</summary>
    /// <param name="Call">Calls it.</param>
    /// <param name="MayRewrite">Release 0.3.0 called it too, and let it change the stored members of an object that has them all.</param>
    public sealed record Reading(Action<object> Call, bool MayRewrite);
}
