namespace RaftActors.Analyzers.Graph;

/// <summary>Questions about symbols. Types are known by name, so the analyzer needs no reference to them.</summary>
internal static class Symbols
{
    public static bool Same(this ISymbol? one, ISymbol? other) => SymbolEqualityComparer.Default.Equals(one, other);

    public static string Namespace(this ISymbol symbol) =>
        symbol.ContainingNamespace is not { IsGlobalNamespace: false } inner ? ""
        : inner.ContainingNamespace.IsGlobalNamespace ? inner.Name
        : $"{inner.Namespace()}.{inner.Name}";

    /// <summary>Without type arguments.</summary>
    public static string FullName(this ITypeSymbol type) => $"{type.ContainingType?.FullName() ?? type.Namespace()}.{type.Name}";

    public static bool IsIn(this ISymbol symbol, string outer) =>
        $"{symbol.Namespace()}.".StartsWith($"{outer}.", StringComparison.Ordinal);

    public static bool IsFramework(this ISymbol symbol) => symbol.IsIn("System") || symbol.IsIn("Microsoft") || symbol.IsIn("Akka");

    public static IEnumerable<INamedTypeSymbol> AndBases(this ITypeSymbol? type)
    {
        for (INamedTypeSymbol? next = type as INamedTypeSymbol ?? type?.BaseType; next is not null; next = next.BaseType)
        {
            yield return next;
        }
    }

    /// <summary>Whether it is that type, derives from it or implements it.</summary>
    public static bool Is(this ITypeSymbol? type, string fullName) => type is not null && type.AndBases().Concat(type.AllInterfaces)
        .Any(super => fullName.EndsWith(super.Name, StringComparison.Ordinal) && super.FullName() == fullName);

    public static ITypeSymbol? WithoutNullable(this ITypeSymbol? type) =>
        type is INamedTypeSymbol { OriginalDefinition.SpecialType: SpecialType.System_Nullable_T } named ? named.TypeArguments[0] : type;

    public static bool IsString(this ITypeSymbol? type) => type?.SpecialType == SpecialType.System_String;

    public static bool IsInteger(this ITypeSymbol? type) =>
        type.WithoutNullable()?.SpecialType is >= SpecialType.System_SByte and <= SpecialType.System_UInt64;

    /// <summary>Whether a sum of such values depends on the order of its terms.</summary>
    public static bool IsFloatingPoint(this ITypeSymbol? type) =>
        type.WithoutNullable()?.SpecialType is SpecialType.System_Single or SpecialType.System_Double;

    public static bool IsImmutableCollection(this ITypeSymbol type) =>
        type.Namespace() is "System.Collections.Immutable" or "System.Collections.Frozen" && type.Name != "Builder";

    public static bool Has(this ISymbol symbol, string attribute) => symbol.GetAttributes().Any(a => a.AttributeClass?.Name == attribute);

    /// <summary>How messages name it.</summary>
    public static string Title(this ISymbol symbol) => symbol switch
    {
        IMethodSymbol { MethodKind: MethodKind.Constructor } => $"new {symbol.ContainingType.Name}",
        IMethodSymbol { MethodKind: MethodKind.LocalFunction } => symbol.Name,
        IMethodSymbol { AssociatedSymbol: { } property } => property.Title(),

        // The type of an extension block has no name, and an explicit implementation has that of its interface in front.
        _ => $"{(symbol.ContainingType is { Name: "", ContainingType: { } outer } ? outer : symbol.ContainingType)?.Name}."
            + symbol.Name.Substring(symbol.Name.LastIndexOf('.') + 1),
    };

    public static List<TValue> ListOf<TKey, TValue>(this Dictionary<TKey, List<TValue>> lists, TKey key)
        where TKey : notnull => lists.TryGetValue(key, out List<TValue>? list) ? list : lists[key] = [];
}
