using System.Collections.Concurrent;
using System.Reflection;
using System.Text;

namespace RaftActors.Internal.Values;

/// <summary>
/// The stored names of the types that can appear where one type is declared. An application's type is <c>Shop.Orders/Create</c>: what
/// follows the slash must match, and is as long as the writer needs to tell its types apart; what precedes it, and <c>@Assembly</c>, only
/// break ties. So a type can move. Framework types have no slash. Arguments and arrays are <c>List[Int32]</c> and <c>Int32[,]</c>.
/// </summary>
internal sealed class TypeNames(Type declared)
{
    private const int MaxLength = 2048;
    private const int MaxBrackets = 32;
    private const int MaxCached = 4096;

    private static readonly Dictionary<(string Name, int Arity), Type> BuiltIn = Scalars.Types
        .Concat(CollectionShapes.Types).Concat(ShapeAnalysis.PlainTypes).Concat(DefaultComparerShape.Types).Concat(Surrogates.Types)
        .Concat([typeof(Nullable<>), typeof(LinkedListNode<>), typeof(IGrouping<,>)])
        .ToDictionary(t => (WithoutArity(t.Name), t.GetGenericArguments().Length));

    private readonly Type[] _mentioned = [.. ApplicationTypes.Flatten(declared).Distinct()];
    private readonly ConcurrentDictionary<Type, byte[]> _names = new(1, 3);
    private readonly ConcurrentDictionary<Type, byte[]> _resolvableNames = new(1, 3);
    private readonly ConcurrentDictionary<string, Shape> _shapes = new(1, 3, StringComparer.Ordinal);

    // The first type that was written, and the first that was read: often the only ones, and found without hashing.
    private WrittenName? _firstWritten;
    private ReadName? _firstRead;

    public static string WithoutArity(string name) => name.Split('`')[0];

    public static string LastSegment(string name) => name[(name.LastIndexOfAny(['.', '+', '/']) + 1)..];

    /// <summary>The types that a digest counts: the application's own, but not its arrays, which are as good as lists.</summary>
    public static bool IsOwnType(ReadOnlySpan<char> name) =>
        !name.EndsWith("[]") && (name.IndexOfAny('[', '@') is >= 0 and int end ? name[..end] : name).Contains('/');

    /// <summary>The name as a C# programmer reads it.</summary>
    public static string Display(Type type) =>
        type.IsGenericType ? $"{WithoutArity(type.Name)}<{string.Join(", ", type.GetGenericArguments().Select(Display))}>" : type.Name;

    /// <summary>Like <see cref="Type.IsAssignableTo"/>, but ignores type arguments.</summary>
    public static bool Derives(Type? type, Type target) => type is not null && (target == typeof(object)
        || type.GetInterfaces().Append(type).Any(t => ShapeAnalysis.Definition(t) == ShapeAnalysis.Definition(target))
        || Derives(type.BaseType, target));

    public static IEnumerable<string> FormerNames(Type type)
    {
        try
        {
            return type.GetCustomAttributes<FormerNameAttribute>(inherit: false).Select(a => a.Name.Replace('+', '.'));
        }
        catch (Exception e) when (e is IOException or TypeLoadException)
        {
            // Another attribute of this type is from an assembly that was not deployed.
            return [];
        }
    }

    public static string FullName(Type type) =>
        $"{(type.DeclaringType is { } outer ? FullName(outer) : type.Namespace)}.{WithoutArity(type.Name)}".TrimStart('.');

    public static int CommonSegments(string first, string second) => Enumerable.Reverse(first.Split('.'))
        .Zip(Enumerable.Reverse(second.Split('.'))).TakeWhile(p => string.Equals(p.First, p.Second, StringComparison.Ordinal)).Count();

    public static bool EndsWith(string name, string suffix) => $".{name}".EndsWith($".{suffix}", StringComparison.Ordinal);

    /// <summary>The name, with other names for those of its types for which <paramref name="rename"/> has one.</summary>
    public string Format(Type type, Func<Type, string?>? rename) => Format(type, declared, rename);

    /// <exception cref="NotSupportedException">The name must be resolvable, and a reader would not find this type by it.</exception>
    public byte[] NameOf(Type type, bool mustResolve)
    {
        if (_firstWritten is { } first && first.Type == type && (first.Resolves || !mustResolve))
        {
            return first.Name;
        }

        ConcurrentDictionary<Type, byte[]> cache = mustResolve ? _resolvableNames : _names;
        if (cache.TryGetValue(type, out byte[]? known))
        {
            return known;
        }

        string name = Format(type, null);
        if (mustResolve && name.Contains('<', StringComparison.Ordinal))
        {
            throw new NotSupportedException("the name of an anonymous or file-local type changes between builds; declare a record.");
        }

        if (mustResolve && !Resolves(name, type))
        {
            throw new NotSupportedException(
                $"{Display(type)} is not one of the application's own types; declare the member with that type, not {Display(declared)}.");
        }

        byte[] utf8 = Encoding.UTF8.GetBytes(name);
        _firstWritten ??= new WrittenName(type, utf8, mustResolve);
        return cache[type] = utf8;
    }

    public Shape Resolve(ReadOnlySpan<byte> name)
    {
        ReadName first = _firstRead ??= new ReadName(Lookup(name), name.ToArray());
        return name.SequenceEqual(first.Name) ? first.Shape : Lookup(name);
    }

    public Shape Resolve(string name)
    {
        if (name.Length > MaxLength || name.AsSpan().Count('[') > MaxBrackets)
        {
            throw new InvalidDataException($"A type name has more than {MaxLength} characters or {MaxBrackets} pairs of brackets.");
        }

        Type type;
        try
        {
            type = Parse(name, declared);
        }
        catch (Exception e) when (e is ArgumentException or TypeLoadException or IOException)
        {
            throw new InvalidDataException($"'{name}' is not a valid type name.", e);
        }

        // The declaration may have changed from one collection to another, such as from an array to a list.
        Shape shape = Shape.Of(type);
        if (!type.IsAssignableTo(declared))
        {
            shape = shape is CollectionShape or ArrayShape && Shape.Of(declared) is (CollectionShape or ArrayShape) and { } other
                && shape.Parts.SequenceEqual(other.Parts)
                ? other
                : throw new InvalidDataException($"Expected {Display(declared)}, found {Display(type)}.");
        }

        return _shapes.Count < MaxCached ? _shapes[name] = shape : shape;
    }

    /// <summary>Finds a type of the old format that is no longer where its name says.</summary>
    public Type FindMoved(string fullName, int arity)
    {
        string name = string.Join('.', fullName.Split('+').Select(WithoutArity));
        string simple = LastSegment(name);
        string stored = $"{name[..^simple.Length].TrimEnd('.')}/{simple}";
        bool isDeclared = Candidates(simple, arity, declared).Any();
        return FindOwn(stored, null, arity, isDeclared ? declared : typeof(object));
    }

    private static Type FindFramework(string name, string? assembly, int arity)
    {
        if (assembly is null && BuiltIn.TryGetValue((name, arity), out Type? known))
        {
            return known;
        }

        // Enums and interfaces have no code that reading could run.
        return assembly?.StartsWith("System.", StringComparison.Ordinal) == true
            && $"{name}{assembly}".All(c => char.IsAsciiLetterOrDigit(c) || c is '.' or '+' or '`')
            && Type.GetType($"{name}, {assembly}") is { } type && (type.IsEnum || type.IsInterface)
            ? type
            : throw UnknownName.Of($"type '{name}'", name);
    }

    private Shape Lookup(ReadOnlySpan<byte> name)
    {
        Span<char> text = stackalloc char[Math.Min(name.Length, MaxLength)];
        return Encoding.UTF8.TryGetChars(name, text, out int length)
            && _shapes.GetAlternateLookup<ReadOnlySpan<char>>().TryGetValue(text[..length], out Shape? shape)
            ? shape
            : Resolve(Encoding.UTF8.GetString(name));
    }

    private bool Resolves(string name, Type type)
    {
        try
        {
            return Resolve(name).Type == type;
        }
        catch (Exception e) when (e is NewerVersionNeededException or InvalidDataException)
        {
            return false;
        }
    }

    private IEnumerable<Type> Candidates(string simpleName, int arity, Type target) => _mentioned
        .Where(t => !ApplicationTypes.IsFramework(t.Assembly) && FormerNames(t).Append(FullName(t)).Any(n => EndsWith(n, simpleName)))
        .Union(target.IsSealed ? [] : ApplicationTypes.Named(simpleName, declared))
        .Where(t => t.GetGenericArguments().Length == arity && Derives(t, target))
        .WithoutCopies(declared);

    private string Format(Type type, Type target, Func<Type, string?>? rename)
    {
        if (type.IsArray)
        {
            return $"{Format(type.GetElementType()!, typeof(object), rename)}[{new string(',', type.GetArrayRank() - 1)}]";
        }

        Type[] arguments = type.GenericTypeArguments;
        Type definition = ShapeAnalysis.Definition(type);
        string name = rename?.Invoke(definition) ?? FormatDefinition(definition, arguments.Length, target);
        return arguments.Length == 0 ? name : $"{name}[{string.Join(',', arguments.Select(a => Format(a, typeof(object), rename)))}]";
    }

    private string FormatDefinition(Type type, int arity, Type target)
    {
        string simple = WithoutArity(type.Name);
        string assembly = $"@{Uri.EscapeDataString(type.Assembly.GetName().Name!)}";
        if (ApplicationTypes.IsFramework(type.Assembly))
        {
            return BuiltIn.GetValueOrDefault((simple, arity)) == type ? simple : type.FullName + assembly;
        }

        string[] segments = FullName(type).Split('.');
        int common = Candidates(simple, arity, target)
            .Where(t => t != type && (!_mentioned.Contains(type) || _mentioned.Contains(t)))
            .Select(t => CommonSegments(FullName(t), FullName(type))).DefaultIfEmpty().Max();
        int required = Math.Min(common + 1, segments.Length);
        return $"{string.Join('.', segments[..^required])}/{string.Join('.', segments[^required..])}"
            + (common == required ? assembly : null);
    }

    private Type Parse(string name, Type target)
    {
        List<string> arguments = [];
        if (name.EndsWith(']'))
        {
            // From the end, to find the bracket that opens the last pair and the commas directly inside it.
            int end = name.Length - 1;
            for (int at = end - 1, depth = 1; depth > 0; at--)
            {
                ArgumentOutOfRangeException.ThrowIfNegative(at, nameof(name));
                depth += name[at] switch { ']' => 1, '[' => -1, _ => 0 };
                if (depth == 0 || (depth == 1 && name[at] == ','))
                {
                    arguments.Insert(0, name[(at + 1)..end]);
                    end = at;
                }
            }

            name = name[..end];
            if (arguments.TrueForAll(a => a.Length == 0))
            {
                Type element = Parse(name, typeof(object));
                return arguments.Count == 1 ? element.MakeArrayType() : element.MakeArrayType(arguments.Count);
            }
        }

        string[] parts = name.Split('@', 2);
        string? assembly = parts.Length > 1 ? Uri.UnescapeDataString(parts[1]) : null;
        Type type = parts[0].Contains('/', StringComparison.Ordinal)
            ? FindOwn(parts[0], assembly, arguments.Count, target)
            : FindFramework(parts[0], assembly, arguments.Count);
        return arguments.Count == 0 ? type : type.MakeGenericType([.. arguments.Select(a => Parse(a, typeof(object)))]);
    }

    private Type FindOwn(string name, string? assembly, int arity, Type target)
    {
        string required = name.Split('/', 2)[1];
        string full = name.Replace('/', '.').TrimStart('.');
        Type[] best =
        [
            .. Candidates(LastSegment(name), arity, target)
                .Where(t => EndsWith(FullName(t), required) || FormerNames(t).Any(n => EndsWith(full, n)))
                .GroupBy(Rank).MaxBy(g => g.Key) ?? Enumerable.Empty<Type>(),
        ];
        return best switch
        {
            [Type only] => only,
            [] => throw UnknownName.Of(
                target == typeof(object) ? $"type '{full}'" : $"type '{full}' as a {Display(target)}", required),
            _ when best.DistinctBy(t => t.AssemblyQualifiedName).Count() == 1 => throw new NewerVersionNeededException(
                $"The stored type '{full}' is loaded {best.Length} times, in different AssemblyLoadContexts. "
                + $"Declare the value as a type of its own assembly, not as {Display(target)}."),
            _ => throw new NewerVersionNeededException(
                $"The stored type '{full}' could be {string.Join(" or ", best.Select(FullName))}. "
                + $"Put [FormerName(\"{full}\")] on the right one."),
        };

        (bool, bool, int, bool) Rank(Type type) => (
            assembly is null && _mentioned.Contains(type),
            FormerNames(type).Append(FullName(type)).Contains(full, StringComparer.Ordinal),
            FormerNames(type).Append(FullName(type)).Max(n => CommonSegments(n, full)),
            string.Equals(type.Assembly.GetName().Name, assembly, StringComparison.Ordinal));
    }

    private sealed record WrittenName(Type Type, byte[] Name, bool Resolves);

    private sealed record ReadName(Shape Shape, byte[] Name);
}
