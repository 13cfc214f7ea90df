using System.Collections.Concurrent;
using System.Collections.Immutable;
using System.Reflection;
using System.Reflection.Metadata;

namespace RaftActors.Internal.Values;

/// <summary>
/// The <see cref="Schema"/> of this build: the types that a stream's declarations lead to. Any other type, such as one behind
/// <c>object</c>, is unlisted. Thread-safe.
/// </summary>
/// <remarks>
/// Nodes compare the bytes, so subtypes are sought only in the assemblies that the declarations refer to, not in whatever is loaded.
/// </remarks>
internal sealed class BuildSchema
{
    // A generic type can expand without end: Node<T> with a member of type Node<List<T>>.
    private const int MaxTypes = 10_000;
    private const int MaxTypeParts = 32;
    private const int MaxForms = 16;

    private readonly ConcurrentDictionary<ulong, FinalizedForm> _forms = new();
    private readonly Dictionary<Type, int> _entries;

    /// <param name="owner">Its assembly is searched too.</param>
    /// <param name="contracts">The types of commands, results, queries and answers.</param>
    /// <param name="state">The type of the snapshot; <see cref="Stream"/> if the application writes it, and null if there is none.</param>
    public BuildSchema(Type owner, IEnumerable<Type> contracts, Type? state)
    {
        Type[] roots = [.. contracts, state ?? typeof(object)];
        Assembly[] assemblies = [.. roots.Append(owner).SelectMany(ApplicationTypes.AssembliesOf).Distinct()];
        Shape[] shapes =
        [
            .. Walk(roots, [.. assemblies.SelectMany(ApplicationTypes.TypesIn).OrderBy(t => t.FullName, StringComparer.Ordinal)])
                .DistinctBy(s => ShapeAnalysis.Definition(s.Type))
                .OrderBy(s => ShapeAnalysis.Definition(s.Type).FullName, StringComparer.Ordinal),
        ];
        _entries = shapes.Index().ToDictionary(s => ShapeAnalysis.Definition(s.Item.Type), s => s.Index);
        (Shapes, State) = (shapes, state);
        Renames = assemblies.Aggregate(0UL, (sum, assembly) => sum + RenamesIn(assembly));
        Bytes = new Schema(Renames, StateText(EntryOf), Array.ConvertAll(shapes, Describe)).Encode();
    }

    public ImmutableArray<byte> Bytes { get; }

    /// <summary>The listed types, without their type arguments.</summary>
    public IReadOnlyCollection<Type> Types => _entries.Keys;

    /// <summary>One for each listed type.</summary>
    public IReadOnlyList<Shape> Shapes { get; }

    /// <summary>A client lists only what it sends, and leaves it to the members to refuse a type.</summary>
    public bool IsOfClient { get; init; }

    /// <summary>The type of the snapshot, as the constructor got it.</summary>
    public Type? State { get; }

    private ulong Renames { get; }

    public bool Lists(Type definition) => _entries.ContainsKey(definition);

    /// <summary>The number of a listed type in the schema.</summary>
    public int? EntryOf(Type definition) => _entries.TryGetValue(definition, out int entry) ? entry : null;

    /// <inheritdoc cref="Schema.State"/>
    public string StateText(Func<Type, int?> entryOf) =>
        State is null ? Schema.NoState : State == typeof(Stream) ? Schema.StreamedState : TypeText.Of(State, entryOf);

    /// <summary>How this build has to write while that schema is the finalized one; null if it can write as it likes.</summary>
    public FinalizedForm? FormUnder(ImmutableArray<byte> finalized)
    {
        if (finalized.IsEmpty ? Renames == 0 : finalized.AsSpan().SequenceEqual(Bytes.AsSpan()))
        {
            return null;
        }

        if (_forms.Count >= MaxForms)
        {
            _forms.Clear();
        }

        return _forms.GetOrAdd(ValueDigest.OfBytes(finalized.AsSpan()), _ => new FinalizedForm(this, Schema.Decode(finalized)));
    }

    private static List<Shape> Walk(Type[] roots, Type[] candidates)
    {
        List<Shape> own = [];
        HashSet<Type> seen = [];
        Queue<Type> open = new(roots);
        while (seen.Count < MaxTypes && open.TryDequeue(out Type? type))
        {
            if (!seen.Add(type) || ApplicationTypes.Flatten(type).Skip(MaxTypeParts).Any())
            {
                continue;
            }

            try
            {
                Shape shape = Shape.Of(type);
                bool isOwn = shape is not RefusedShape && shape.Type == type && !type.IsArray
                    && !ApplicationTypes.IsFramework(type.Assembly);
                own.AddRange(isOwn ? [shape] : []);
                IEnumerable<Type> subtypes = isOwn && !type.IsSealed ? candidates.Select(t => AsSubtype(t, type)).OfType<Type>() : [];
                foreach (Type next in shape.Parts.Select(p => p.Type).Concat(type.GenericTypeArguments).Concat(subtypes))
                {
                    open.Enqueue(next);
                }
            }
            catch (Exception e) when (e is IOException or TypeLoadException)
            {
                // It needs an assembly that was not deployed, so no value has this type.
            }
        }

        return own;
    }

    // A generic subtype has the same names with any arguments.
    private static Type? AsSubtype(Type candidate, Type declared)
    {
        if (candidate.IsAbstract || !candidate.IsGenericTypeDefinition)
        {
            return !candidate.IsAbstract && candidate.IsAssignableTo(declared) ? candidate : null;
        }

        return TypeNames.Derives(candidate, declared) ? Closed(typeof(object)) ?? Closed(typeof(int)) : null;

        Type? Closed(Type argument)
        {
            try
            {
                return candidate.MakeGenericType([.. candidate.GetGenericArguments().Select(_ => argument)]);
            }
            catch (ArgumentException)
            {
                return null;
            }
        }
    }

    // From the metadata: reflection would load every member of every type.
    private static unsafe ulong RenamesIn(Assembly assembly)
    {
        if (!assembly.TryGetRawMetadata(out byte* start, out int length))
        {
            return 0;
        }

        MetadataReader metadata = new(start, length);
        ulong digest = 0;
        foreach (CustomAttribute attribute in metadata.CustomAttributes.Select(metadata.GetCustomAttribute))
        {
            if (attribute.Constructor.Kind == HandleKind.MemberReference
                && metadata.GetMemberReference((MemberReferenceHandle)attribute.Constructor).Parent is var type
                && type.Kind == HandleKind.TypeReference
                && metadata.StringComparer.Equals(metadata.GetTypeReference((TypeReferenceHandle)type).Name, nameof(FormerNameAttribute)))
            {
                digest += ValueDigest.OfBytes(metadata.GetBlobBytes(attribute.Value));
            }
        }

        GC.KeepAlive(assembly);
        return digest;
    }

    private static IEnumerable<Type> BasesOf(Type type) =>
        type.BaseType is { } parent ? [parent, .. BasesOf(parent), .. type.GetInterfaces()] : type.GetInterfaces();

    private Schema.Entry Describe(Shape shape)
    {
        IEnumerable<(string Name, string Type)> members = shape switch
        {
            ObjectShape fields => fields.Members.Select(m => (m.Name, TypeText.Of(m.Field, EntryOf))),
            EnumShape => Enum.GetNames(shape.Type).Select(name => (name, string.Empty)),
            _ => [],
        };
        string full = TypeNames.FullName(shape.Type), name = TypeNames.LastSegment(full);
        return new(
            full[..^name.Length].TrimEnd('.'),
            name,
            shape.Type.GetGenericArguments().Length,
            [.. BasesOf(shape.Type).Select(t => EntryOf(ShapeAnalysis.Definition(t))).OfType<int>().Distinct().Order()],
            [.. members.OrderBy(m => m.Name, StringComparer.Ordinal)]);
    }
}
