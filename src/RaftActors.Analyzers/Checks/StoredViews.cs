using Microsoft.CodeAnalysis.CSharp.Syntax;
using RaftActors.Analyzers.Graph;

namespace RaftActors.Analyzers.Checks;

/// <summary>Finds members that hold a view of the state, and would no longer follow it once a snapshot has been loaded.</summary>
/// <remarks>A view is often made in a constructor, which no entry point calls. So this check starts from the types of the state.</remarks>
internal sealed class StoredViews(CallGraph graph, Hierarchy hierarchy, List<EntryPoint> entries)
{
    private readonly HashSet<ISymbol> _stored = new(SymbolEqualityComparer.Default);
    private readonly HashSet<ISymbol> _machines = new(SymbolEqualityComparer.Default);

    public IEnumerable<Finding> Check()
    {
        foreach (INamedTypeSymbol machine in entries.Select(entry => entry.Machine))
        {
            foreach (INamedTypeSymbol contract in machine.AllInterfaces.Where(i => i.FullName() == "RaftActors.ISnapshotOf"))
            {
                _machines.UnionWith(machine.AndBases().Select(type => type.OriginalDefinition).Where(hierarchy.IsOwn));
                AddStored(contract.TypeArguments[0]);
            }
        }

        List<Assignment> views = [.. Assignments()];
        if (views.Count == 0)
        {
            return [];
        }

        // What Save makes is a copy for that one snapshot, and what loading assigns is made again.
        HashSet<SyntaxNode> saving = [.. Reached(Named("Save")).Select(operation => operation.Syntax)];
        List<IOperation> loading = [.. Reached(Named("Load")), .. InReadingCallbacks()];
        HashSet<SyntaxNode> loadingSyntax = [.. loading.Select(operation => operation.Syntax)];
        HashSet<ISymbol> loaded = new(
            loading.Where(operation => operation.IsOverwritten()).Select(operation => operation.Variable()).OfType<ISymbol>()
                .Concat(views.Where(view => loadingSyntax.Contains(view.Value.Syntax)).Select(view => view.Member)),
            SymbolEqualityComparer.Default);
        return from view in views
               where !loaded.Contains(view.Member) && !saving.Contains(view.Value.Syntax) && IsLost(view, loaded)
               select new Finding(Rule.View, view.Value, $"{view.Member.Title()} holds a view of {view.Source.Data.Quote()}");
    }

    private static bool IsReadingCallback(IMethodSymbol method) =>
        method.Has("OnDeserializedAttribute") || method.Name.EndsWith("OnDeserialization", StringComparison.Ordinal);

    private static IEnumerable<IFieldSymbol> FieldsOf(ISymbol type) =>
        ((INamedTypeSymbol)type).GetMembers().OfType<IFieldSymbol>().Where(field => !field.IsStatic);

    private static bool IsExcluded(IFieldSymbol field) => field.Has("NonSerializedAttribute");

    private static bool MayHoldView(ITypeSymbol type) => type.TypeKind == TypeKind.Interface || ViewSource.IsSlice(type)
        || type.SpecialType == SpecialType.System_Object || type.Name == "SortedSet" || type.ContainingType?.IsFramework() == true
        || type.IsIn("System.Collections.ObjectModel");

    private static bool IsInConstructor(IOperation value) =>
        value.AndAncestors().Last() is IConstructorBodyOperation or ISymbolInitializerOperation;

    private void AddStored(ITypeSymbol type)
    {
        if (type is IArrayTypeSymbol array)
        {
            AddStored(array.ElementType);
        }
        else if (type is INamedTypeSymbol named)
        {
            named.TypeArguments.ToList().ForEach(AddStored);
            INamedTypeSymbol own = named.OriginalDefinition;
            if (hierarchy.IsOwn(own) && _stored.Add(own))
            {
                IEnumerable<ITypeSymbol> subtypes = own.IsSealed ? [] : hierarchy.Types
                    .Where(other => other.AndBases().Concat(other.AllInterfaces).Any(parent => parent.OriginalDefinition.Same(own)));
                FieldsOf(own).Where(field => !IsExcluded(field)).Select(field => field.Type).Concat(own.AndBases()).Concat(subtypes)
                    .ToList().ForEach(AddStored);
            }
        }
    }

    // Found by name first, so that little has to be bound.
    private IEnumerable<Assignment> Assignments()
    {
        Dictionary<ISymbol, IFieldSymbol> members = _stored.Union(_machines, SymbolEqualityComparer.Default).SelectMany(FieldsOf)
            .Where(field => MayHoldView(field.Type)).ToDictionary(field => field.AssociatedSymbol ?? field, SymbolEqualityComparer.Default);
        HashSet<string> names = [.. members.Keys.Select(member => member.Name)];
        bool hasPositional = members.Keys.Any(member => member.ContainingType.IsRecord);
        return from file in members.Count == 0 ? [] : graph.Compilation.SyntaxTrees
               from node in file.GetRoot(graph.Cancellation).DescendantNodes()
               where node switch
               {
                   AssignmentExpressionSyntax assignment => names.Contains(assignment.Left.GetLastToken().ValueText),
                   EqualsValueClauseSyntax { Parent: VariableDeclaratorSyntax field } => names.Contains(field.Identifier.ValueText),
                   EqualsValueClauseSyntax { Parent: PropertyDeclarationSyntax property } => names.Contains(property.Identifier.ValueText),
                   ArgumentSyntax { Parent.Parent: BaseObjectCreationExpressionSyntax } argument => hasPositional
                       && argument.Expression is InvocationExpressionSyntax or QueryExpressionSyntax or ObjectCreationExpressionSyntax,
                   _ => false,
               }
               let assigned = Assigned(graph.Bind(node))
               where assigned.Member is not null && members.ContainsKey(assigned.Member)
               let source = ViewSource.Of(assigned.Value!)
               where source is not null
               select new Assignment(assigned.Member!, IsExcluded(members[assigned.Member!]), assigned.Value!, source);

        static (ISymbol? Member, IOperation? Value) Assigned(IOperation? operation) => operation switch
        {
            IAssignmentOperation assignment => (assignment.Target.Variable(), assignment.Value),
            IFieldInitializerOperation field => (field.InitializedFields[0], field.Value),
            IPropertyInitializerOperation property => (property.InitializedProperties[0], property.Value),
            IArgumentOperation { Parameter: { } parameter } argument =>
                (parameter.ContainingType.OriginalDefinition.GetMembers(parameter.Name).FirstOrDefault(), argument.Value),
            _ => (null, null),
        };
    }

    private bool IsLost(Assignment view, HashSet<ISymbol> loaded)
    {
        // The state machine's own members are not stored. They keep showing what Load has replaced.
        if (!_stored.Contains(view.Member.ContainingType))
        {
            return IsInConstructor(view.Value)
                && view.Source.Data.Path().Any(part => part.Variable() is { } member && loaded.Contains(member));
        }

        // So does an excluded member with the collections that the constructor has made.
        return (view.IsExcluded ? IsInConstructor(view.Value) : !view.Source.IsStorable) && IsState(view.Source.Data);
    }

    private bool IsState(IOperation data) => data.Type?.IsImmutableCollection() == false && !data.Type.IsString() && data switch
    {
        IInstanceReferenceOperation => true,
        IParameterReferenceOperation { Parameter: var parameter } when data.AndAncestors().Last() is ISymbolInitializerOperation member =>
            parameter.ContainingType.IsRecord || data.Syntax.FirstAncestorOrSelf<TypeDeclarationSyntax>()!.DescendantNodes()
                .Any(node => node != member.Syntax && (node as EqualsValueClauseSyntax)?.Value.ToString() == parameter.Name),
        ILocalReferenceOperation or IParameterReferenceOperation => data.AndAncestors().Last().AndDescendants()
            .Any(use => use != data && use.Variable().Same(data.Variable()) && IsKept(use)),
        _ => data.Path().Skip(1).LastOrDefault() is { Type: { } type } root
            && (root is IInstanceReferenceOperation || _stored.Contains(type.OriginalDefinition)),
    };

    private bool IsKept(IOperation use) => use.User() switch
    {
        ISimpleAssignmentOperation { Target: IMemberReferenceOperation } => true,
        IArgumentOperation { Parent: IObjectCreationOperation { Type: { } type } } => _stored.Contains(type.OriginalDefinition),
        _ => false,
    };

    private IEnumerable<IMethodSymbol> Named(string name) =>
        entries.Select(entry => entry.Method).Where(method => method.Name.Split('.').Last() == name);

    private IEnumerable<IOperation> InReadingCallbacks() =>
        from type in _stored.Cast<INamedTypeSymbol>()
        from method in type.GetMembers().OfType<IMethodSymbol>().Where(IsReadingCallback)
        from source in method.DeclaringSyntaxReferences
        from operation in graph.Bind(source.GetSyntax(graph.Cancellation))?.AndDescendants() ?? []
        select operation;

    private List<IOperation> Reached(IEnumerable<IMethodSymbol> methods)
    {
        List<Routine> routines = [.. methods.Select(graph.RoutineOf).Distinct()];
        HashSet<Routine> seen = [.. routines];
        for (int i = 0; i < routines.Count; i++)
        {
            // Reading a field does not run its initializer.
            routines.AddRange(routines[i].Calls.Select(call => call.Target).Where(r => r.Kind != RoutineKind.InitialValue && seen.Add(r)));
        }

        return [.. routines.SelectMany(routine => routine.Operations)];
    }

    private sealed record Assignment(ISymbol Member, bool IsExcluded, IOperation Value, ViewSource Source);
}
