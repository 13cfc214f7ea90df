using RaftActors.Analyzers.Graph;

namespace RaftActors.Analyzers.Checks;

/// <summary>Follows the items of each hash table through queries, variables and calls, up to a use in which their order shows.</summary>
/// <param name="graph">The code.</param>
/// <param name="owners">Which tables are state.</param>
/// <param name="reporting">Which uses are only logged.</param>
/// <param name="scope">The routines in which order matters.</param>
internal sealed class HashOrder(CallGraph graph, Owners owners, Reporting reporting, HashSet<Routine> scope)
{
    private static readonly HashSet<string> KeepOrder =
    [
        "Append", "AsEnumerable", "AsReadOnly", "AsSpan", "Cast", "Concat", "DefaultIfEmpty", "Distinct", "Except", "FindAll", "GroupBy",
        "Intersect", "OfType", "Prepend", "Reverse", "Select", "SelectMany", "ToArray", "ToImmutableArray", "ToImmutableList", "ToList",
        "Union", "Where",
    ];

    private static readonly HashSet<string> ShowOrder =
    [
        "AppendJoin", "Chunk", "CopyTo", "DistinctBy", "ElementAt", "ElementAtOrDefault", "FindIndex", "GetEnumerator", "GetRange", "Index",
        "IndexOf", "SequenceEqual", "Serialize", "SerializeObject", "SerializeToUtf8Bytes", "Skip", "SkipLast", "SkipWhile", "Take",
        "TakeLast", "TakeWhile", "TryPeek", "TryTake", "Zip",
    ];

    private readonly Dictionary<(object, bool), IOperation?> _known = [];

    private readonly HashSet<ISymbol?> _sorted = new(
        from routine in graph.Routines
        from call in routine.Operations.OfType<IInvocationOperation>()
        where call.TargetMethod.Name == "Sort"
        select (call.Receiver() ?? call.Arguments.FirstOrDefault()?.Value)?.Unconverted().Variable(),
        SymbolEqualityComparer.Default);

    public IEnumerable<Finding> Check(Routine routine) =>
        from table in routine.Operations
        where (table.IsRead() || table is IInvocationOperation or IArrayElementReferenceOperation) && MayDiffer(table, routine)
        let use = Follow(table, isTable: true, 0)
        where use is not null
        select new Finding(Rule.HashOrder, table, $"{Describe(use)} in {use.Place(table)} depends on the order of {table.Quote()}");

    /// <summary>The use that shows the order of a sequence in a local or a parameter; null if there is none.</summary>
    private IOperation? FollowVariable(ISymbol variable, bool isTable, int depth) => Once((variable, isTable), depth, () =>
        IsSorted(variable) ? null : graph.ReferencesTo(variable).Where(reference => reference.IsRead())
            .Select(read => Follow(read, isTable, depth + 1)).FirstOrDefault(use => use is not null));

    /// <summary>The same for a sequence that is stored in that place. In the state, the order stays for good.</summary>
    public IOperation? FollowInto(IOperation target, IOperation use, int depth) => target.Unconverted().Variable() switch
    {
        ILocalSymbol local => FollowVariable(local, isTable: false, depth),
        { } variable when IsSorted(variable) => null,
        _ => target is IDiscardOperation ? null : use,
    };

    /// <summary>The same for a sequence that is returned or yielded.</summary>
    public IOperation? FollowReturn(IOperation exit, bool isTable, int depth) => exit.LambdaAround() is { } lambda
        ? lambda.User()?.Parent is IInvocationOperation { TargetMethod.Name: "SelectMany" } call ? Follow(call, false, depth + 1) : null
        : graph.RoutineAround(exit) is not { } routine ? null
        : routine.IsEntryPoint && !isTable ? exit
        : FollowResult(routine, isTable, depth);

    /// <summary>Whether a key or condition can be trusted to single out one item.</summary>
    private static bool IsUnique(IOperation? key) => key?.Unconverted() switch
    {
        IParameterReferenceOperation or ITupleOperation => true,
        IMemberReferenceOperation { Member.Name: "Key" or "Id" } => true,
        IBinaryOperation { OperatorKind: BinaryOperatorKind.Equals } test =>
            new[] { test.LeftOperand, test.RightOperand }.Any(side => side.Unconverted() is IMemberReferenceOperation && IsUnique(side)
                && side.Path().Last().Variable() is { ContainingSymbol: IMethodSymbol { MethodKind: MethodKind.AnonymousFunction } }),
        _ => false,
    };

    private static string Describe(IOperation use) => use switch
    {
        IInvocationOperation call => $"The call of {call.TargetMethod.Name}",
        IReturnOperation => "The result",
        _ => use.Quote(),
    };

    // Dictionary and HashSet keep an order that only their history decides, and a snapshot shortens the history of the state alone.
    // The other tables are ordered by hash codes.
    private bool MayDiffer(IOperation table, Routine routine)
    {
        ITypeSymbol? type = table.Type is { TypeKind: TypeKind.Interface } && table.Variable() is IFieldSymbol or IPropertySymbol
            ? (graph.InitializerOf(table.Variable()!) as ISymbolInitializerOperation)?.Value.Unconverted().Type
            : table.Type;
        return type.AndBases().FirstOrDefault(super => super.IsIn("System.Collections"))?.Name switch
        {
            "Dictionary" or "HashSet" => owners.IsState(routine, owners.Of(table)),
            "ConcurrentDictionary" or "ConcurrentBag" or "ImmutableDictionary" or "ImmutableHashSet" or "FrozenDictionary" or "FrozenSet"
                or "Hashtable" => true,
            _ => false,
        };
    }

    private bool IsSorted(ISymbol variable) => _sorted.Contains(variable.OriginalDefinition);

    private IOperation? FollowResult(Routine routine, bool isTable, int depth) => Once((routine, isTable), depth, () => routine.Callers
        .Where(call => scope.Contains(call.Caller))
        .Select(call => call.Site is null ? FollowResult(call.Caller, isTable, depth + 1) : Follow(call.Site, isTable, depth + 1))
        .FirstOrDefault(use => use is not null));

    private IOperation? Once((object, bool) key, int depth, Func<IOperation?> find)
    {
        if (!_known.TryGetValue(key, out IOperation? use) && depth <= Operations.MaxDepth)
        {
            _known[key] = null;
            _known[key] = use = find();
        }

        return use;
    }

    // A table may be stored or returned as it is, because its order is then ignored. A sequence of its items may not.
    private IOperation? Follow(IOperation value, bool isTable, int depth)
    {
        if (depth > Operations.MaxDepth || value.Parent is not { } user || reporting.IsOnlyReported(value))
        {
            return null;
        }

        if (value.AssignedLocal() is { } local)
        {
            return isTable && local.Type.TypeKind != TypeKind.Interface ? null : FollowVariable(local, isTable, depth);
        }

        return user switch
        {
            IConversionOperation or ICoalesceOperation or IConditionalOperation or ITranslatedQueryOperation
                or ISwitchExpressionArmOperation or ISwitchExpressionOperation => Follow(user, isTable, depth + 1),
            IConditionalAccessOperation access => access.WhenNotNull == value
                ? Follow(access, isTable, depth + 1)
                : access.WhenNotNull.AndDescendants().OfType<IConditionalAccessInstanceOperation>()
                    .Select(instance => Follow(instance, isTable, depth + 1)).FirstOrDefault(),
            IPropertyReferenceOperation { Property.Name: "Keys" or "Values" } => Follow(user, isTable: false, depth + 1),
            ISpreadOperation { Parent: { } list } => IsUnordered(list.Type) ? null : Follow(list, isTable: false, depth + 1),
            IForEachLoopOperation loop => new LoopOrder(loop, loop.Body, graph, reporting, this, depth + 1).FindUse(),
            IReturnOperation => FollowReturn(user, isTable, depth),
            IInvocationOperation call => FollowCall(call, value, null, isTable, depth + 1),
            IArgumentOperation { Parent: IInvocationOperation call } argument =>
                FollowCall(call, value, argument.Parameter, isTable, depth + 1),
            IArgumentOperation { Parent: IObjectCreationOperation { Type: { } type } creation } =>
                !type.IsIn("System.Collections") ? isTable ? null : creation
                : IsUnordered(type) ? null
                : Follow(creation, isTable: false, depth + 1),
            _ when isTable => null,
            IAssignmentOperation assignment when assignment.Value == value => FollowInto(assignment.Target, assignment, depth),
            _ => user.IsElement() || user is ITupleOperation ? user : null,
        };
    }

    private static bool IsUnordered(ITypeSymbol? type) => type is not null
        && (type.Name.EndsWith("Set", StringComparison.Ordinal) || type.Name.EndsWith("Dictionary", StringComparison.Ordinal)
            || type.Name is "SortedList" or "PriorityQueue" or "ConcurrentBag");

    private IOperation? FollowCall(IInvocationOperation call, IOperation value, IParameterSymbol? parameter, bool isTable, int depth)
    {
        if (graph.CallsAt(call).FirstOrDefault()?.Target is { } target && parameter is not null)
        {
            IEnumerable<Routine> methods = target.Kind == RoutineKind.Junction ? target.Calls.Select(next => next.Target) : [target];
            return isTable && parameter.Type.TypeKind is not (TypeKind.Interface or TypeKind.TypeParameter) ? null : methods
                .Select(method => FollowVariable(method.Parameters[parameter.Ordinal], isTable, depth))
                .FirstOrDefault(use => use is not null);
        }

        IMethodSymbol method = call.TargetMethod;
        IAnonymousFunctionOperation? lambda = call.Lambda();
        bool isSource = call.Receiver() == value;
        return method.Name switch
        {
            "Join" or "Concat" when method.ContainingType.IsString() => call,
            "Except" or "Intersect" when !isSource => null,
            "Select" or "Where" when lambda?.Symbol.Parameters.Length == 2 => call,
            "Select" or "ForEach" when lambda is not null
                && new LoopOrder(lambda, lambda.Body, graph, reporting, this, depth).FindUse() is { } use =>
                use,
            "First" or "FirstOrDefault" or "Last" or "LastOrDefault" or "Find" or "MinBy" or "MaxBy" =>
                IsUnique(lambda?.Result()) ? null : call,
            "Sum" or "Average" => (lambda?.Symbol.ReturnType ?? Item(method)).IsFloatingPoint() ? call : null,
            "Aggregate" => lambda is { Symbol.Parameters.Length: 2 } && LoopOrder.Commutes(lambda.Result(), lambda.Symbol.Parameters[0])
                ? null
                : call,
            "AddRange" or "InsertRange" when !isSource && call.Receiver() is { } list =>
                IsUnordered(list.Type) ? null : method.ReturnsVoid ? FollowInto(list, call, depth) : Follow(call, isTable: false, depth),
            "ToString" or "GetHashAndReset" or "Dequeue" or "Pop" or "Peek" => isTable ? null : call,
            _ when KeepOrder.Contains(method.Name) => Follow(call, isTable: false, depth),
            _ => ShowOrder.Contains(method.Name) || (!isTable && !isSource && Change.AppendedBy(call) is not null) ? call : null,
        };

        static ITypeSymbol? Item(IMethodSymbol sum) =>
            (sum.Parameters.FirstOrDefault()?.Type as INamedTypeSymbol)?.TypeArguments.FirstOrDefault();
    }
}
