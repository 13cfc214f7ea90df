using Microsoft.CodeAnalysis.CSharp.Syntax;
using RaftActors.Analyzers.Graph;

namespace RaftActors.Analyzers.Checks;

/// <summary>Finds changes of static state, and reads of static state that any code of the compilation changes.</summary>
internal sealed class MutableStatics(CallGraph graph, Owners owners)
{
    private readonly Dictionary<ISymbol, bool> _isChanged = new(SymbolEqualityComparer.Default);
    private readonly Dictionary<SyntaxTree, ILookup<string, IdentifierNameSyntax>> _names = [];

    public Finding? Check(IOperation operation, Routine routine)
    {
        IEnumerable<Owner> changed = IsHarmless(operation) ? [] : Change.At(operation).Select(owners.Of)
            .Concat(graph.CallsAt(operation).SelectMany(call => call.Target.Changes.Select(owner => owners.InCaller(call, owner))));
        ISymbol? member = changed.FirstOrDefault(owner => owner.Kind == OwnerKind.Static && Counts(owner.Symbol!)).Symbol;
        if (member is null && operation is IFieldReferenceOperation or IPropertyReferenceOperation
            && operation.Variable() is { IsStatic: true } read && operation.IsRead() && !operation.ConstantValue.HasValue
            && !(operation.Parent is IArgumentOperation { Parent: { } call } && IsHarmless(call)) && Counts(read) && IsChanged(read))
        {
            member = read;
        }

        return member is null ? null : new Finding(Rule.Statics, operation, member.Title());

        // A thread's own variable is a scratch buffer.
        bool Counts(ISymbol symbol) => !symbol.IsFramework() && !symbol.Has("ThreadStaticAttribute")
            && !(routine.Kind == RoutineKind.InitialValue && symbol.Same(routine.Symbol));
    }

    // A cache of what its factory computes, and a statistic that is only counted.
    private static bool IsHarmless(IOperation operation) => operation is IInvocationOperation { TargetMethod: var method }
        && ((method.Name == "GetOrAdd" && method.Parameters.Any(parameter => parameter.Type.TypeKind == TypeKind.Delegate))
            || (method.ContainingType.Name == "Interlocked" && method.Name is "Increment" or "Decrement" or "Add"
                && operation.Parent is IExpressionStatementOperation));

    private bool IsChanged(ISymbol member)
    {
        if (!_isChanged.TryGetValue(member, out bool isChanged))
        {
            bool isAssignable = member is IFieldSymbol { IsReadOnly: false } or IPropertySymbol { SetMethod: not null };
            ITypeSymbol type = (member as IFieldSymbol)?.Type ?? ((IPropertySymbol)member).Type;
            bool mayChange = isAssignable || (type.IsReferenceType && !type.IsString() && !type.IsImmutableCollection());
            _isChanged[member] = isChanged = graph.IsOwn(member) ? mayChange && Mentions(member).Any(Changes) : isAssignable;
        }

        return isChanged;
    }

    // Found by name first, so that only the few methods which mention the member are bound.
    private IEnumerable<IOperation> Mentions(ISymbol member)
    {
        IEnumerable<SyntaxTree> files = member.DeclaredAccessibility == Accessibility.Private
            ? member.ContainingType.DeclaringSyntaxReferences.Select(reference => reference.SyntaxTree).Distinct()
            : graph.Compilation.SyntaxTrees;
        return from file in files
               from name in NamesIn(file)[member.Name]
               where name.FirstAncestorOrSelf<ConstructorDeclarationSyntax>()?.Modifiers.Any(word => word.ValueText == "static") != true
               let reference = graph.Bind(name.Parent is MemberAccessExpressionSyntax access && access.Name == name ? access : name)
               where reference is not null && member.Same(reference.Variable())
               select reference;
    }

    private ILookup<string, IdentifierNameSyntax> NamesIn(SyntaxTree file)
    {
        if (!_names.TryGetValue(file, out ILookup<string, IdentifierNameSyntax>? names))
        {
            _names[file] = names = file.GetRoot(graph.Cancellation).DescendantNodes().OfType<IdentifierNameSyntax>()
                .ToLookup(name => name.Identifier.ValueText, StringComparer.Ordinal);
        }

        return names;
    }

    private static bool Changes(IOperation reference) => reference.AndAncestors()
        .Where(operation => operation is not IInvocationOperation { TargetMethod.Name: "GetOrAdd" } || !IsHarmless(operation))
        .SelectMany(Change.At)
        .Any(change => change.Target.Path().Contains(reference));
}
