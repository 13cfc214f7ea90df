namespace RaftActors.Analyzers.Graph;

/// <summary>The types of the compilation, and where a virtual call may end.</summary>
internal sealed class Hierarchy
{
    private readonly IAssemblySymbol _assembly;
    private readonly Lazy<ILookup<ISymbol?, INamedTypeSymbol>> _subtypes;

    public Hierarchy(Compilation compilation, CancellationToken cancellation)
    {
        _assembly = compilation.Assembly;
        Queue<INamespaceOrTypeSymbol> open = new([_assembly.GlobalNamespace]);
        while (open.Count > 0)
        {
            cancellation.ThrowIfCancellationRequested();
            INamespaceOrTypeSymbol container = open.Dequeue();
            Types.AddRange(container.GetTypeMembers());
            IEnumerable<INamespaceOrTypeSymbol> namespaces = (container as INamespaceSymbol)?.GetNamespaceMembers() ?? [];
            foreach (INamespaceOrTypeSymbol inner in namespaces.Concat(container.GetTypeMembers()))
            {
                open.Enqueue(inner);
            }
        }

        _subtypes = new(() => Types
            .SelectMany(type => type.AndBases().Concat(type.AllInterfaces).Select(super => (Super: super.OriginalDefinition, Type: type)))
            .ToLookup(pair => (ISymbol?)pair.Super, pair => pair.Type, SymbolEqualityComparer.Default));
    }

    public List<INamedTypeSymbol> Types { get; } = [];

    public bool IsOwn(ISymbol symbol) => _assembly.Same(symbol.ContainingAssembly);

    /// <summary>The methods of this compilation that a call on a receiver of that static type can run.</summary>
    public IEnumerable<IMethodSymbol> Implementations(INamedTypeSymbol receiver, IMethodSymbol method) =>
        from type in _subtypes.Value[receiver.OriginalDefinition]
        where type.TypeKind != TypeKind.Interface
        from declared in type.AndBases().Concat(type.AllInterfaces)
        where MayBe(declared, method.ContainingType)
        from member in declared.GetMembers(method.Name).OfType<IMethodSymbol>()
        where member.OriginalDefinition.Same(method.OriginalDefinition)
        let implementation = Implementation(type, member)
        where implementation is not null && IsOwn(implementation)
        select implementation;

    /// <summary>The method that runs on an instance of exactly that type.</summary>
    public IMethodSymbol? Implementation(INamedTypeSymbol type, IMethodSymbol member)
    {
        IMethodSymbol? method = member.ContainingType.TypeKind == TypeKind.Interface
            ? type.FindImplementationForInterfaceMember(member) as IMethodSymbol
            : member;
        return method is null or { IsVirtual: false, IsAbstract: false, IsOverride: false }
            ? method
            : type.AndBases().SelectMany(t => t.GetMembers(method.Name)).OfType<IMethodSymbol>().FirstOrDefault(Overrides) ?? method;

        bool Overrides(IMethodSymbol? candidate) =>
            candidate is not null
            && (candidate.OriginalDefinition.Same(method.OriginalDefinition) || Overrides(candidate.OverriddenMethod));
    }

    // A call on IHandler<A> never reaches an IHandler<B>, unless variance or a type parameter allows it.
    private static bool MayBe(ITypeSymbol one, ITypeSymbol other) =>
        one is ITypeParameterSymbol || other is ITypeParameterSymbol
        || (one is INamedTypeSymbol a && other is INamedTypeSymbol b
            ? a.OriginalDefinition.Same(b.OriginalDefinition) && Enumerable.Range(0, a.Arity).All(i =>
                a.TypeParameters[i].Variance != VarianceKind.None || MayBe(a.TypeArguments[i], b.TypeArguments[i]))
            : one.Kind == other.Kind);
}
