using Microsoft.CodeAnalysis.CSharp.Syntax;

namespace RaftActors.Analyzers.Graph;

internal enum OwnerKind
{
    /// <summary>Created by the running command, or of unknown origin.</summary>
    None,
    This,
    Parameter,
    Static,
}

/// <summary>From where an object is reached, in the terms of one routine.</summary>
internal readonly record struct Owner(OwnerKind Kind, ISymbol? Symbol = null)
{
    public static Owner This => new(OwnerKind.This);

    public static Owner Of(IParameterSymbol parameter) => new(OwnerKind.Parameter, parameter.OriginalDefinition);
}

/// <summary>Tells the replicated state from commands and from objects that a command has only just created.</summary>
internal sealed class Owners
{
    // Methods of the framework that return an item of a collection, a view of it, or another collection with its items.
    private static readonly HashSet<string> Items =
    [
        "Dequeue", "ElementAt", "Find", "FindLast", "First", "FirstOrDefault", "GetOrAdd", "GetValueOrDefault", "Last", "LastOrDefault",
        "MaxBy", "MinBy", "Peek", "Pop", "Single", "SingleOrDefault",
    ];

    private static readonly HashSet<string> Views =
        ["AsSpan", "GetValueRefOrAddDefault", "GetValueRefOrNullRef", "GetViewBetween", "Slice"];

    private static readonly HashSet<string> Copies =
    [
        "Cast", "Distinct", "FindAll", "OfType", "Order", "OrderBy", "OrderByDescending", "Reverse", "Skip", "Take", "TakeWhile", "ThenBy",
        "ThenByDescending", "ToArray", "ToList", "Where",
    ];

    private readonly CallGraph _graph;
    private readonly HashSet<(Routine?, Owner)> _state = [];
    private readonly Dictionary<(object, bool), Owner> _known = [];
    private readonly Dictionary<ISymbol, List<(IOperation Where, IOperation Value, bool IsPart)>> _values =
        new(SymbolEqualityComparer.Default);

    public Owners(CallGraph graph, List<EntryPoint> entries)
    {
        _graph = graph;
        Queue<Routine> open = new(graph.Routines);
        foreach (EntryPoint entry in entries)
        {
            Routine routine = graph.RoutineOf(entry.Method);
            Mark(routine, Owner.This);
            if (entry.Method.Name.EndsWith("Load", StringComparison.Ordinal))
            {
                Mark(routine, Owner.Of(routine.Parameters[0]));
            }
        }

        // A routine comes back only when one more of its parameters has turned out to be state.
        while (open.Count > 0)
        {
            Routine routine = open.Dequeue();
            foreach (Call call in routine.Calls)
            {
                foreach (Owner owner in call.Target.Parameters.Select(Owner.Of).Append(Owner.This))
                {
                    if (IsState(routine, InCaller(call, owner)) && Mark(call.Target, owner))
                    {
                        open.Enqueue(call.Target);
                    }
                }
            }
        }
    }

    /// <summary>Whether any caller passes replicated state for it.</summary>
    public bool IsState(Routine routine, Owner owner) => _state.Contains(Key(routine, owner));

    public Owner Of(IOperation expression) => Of(expression, items: false, 0);

    public Owner Of(Change change)
    {
        IOperation target = change.Target.Unconverted();
        if (target.Path().Any(step => step.Member() is { } member && IsExcluded(member)))
        {
            return default;
        }

        // The member of a struct is a part of the variable that holds the struct.
        while (change.IsAssignment && target.Container() is { Type: { IsValueType: true, IsRefLikeType: false } } holder)
        {
            target = holder;
        }

        return !change.IsAssignment ? Of(target) : target switch
        {
            ILocalReferenceOperation { Local.IsRef: false } or IDeclarationExpressionOperation => default,
            IParameterReferenceOperation parameter when change.Target == target || parameter.Parameter.RefKind == RefKind.None =>
                IsCaptured(parameter.Parameter) ? Owner.This : default,
            IMemberReferenceOperation { Instance: null } member => new Owner(OwnerKind.Static, member.Member.OriginalDefinition),
            _ => Of(target.Container() ?? target),
        };
    }

    /// <summary>Translates an owner of the target into the terms of the caller.</summary>
    public Owner InCaller(Call call, Owner owner) => InCaller(call, owner, 0);

    private Owner InCaller(Call call, Owner owner, int depth) => owner switch
    {
        { Kind: OwnerKind.This } when call.SharesThis => owner,
        { Symbol: IParameterSymbol parameter } when !call.Target.Symbol.Same(parameter.ContainingSymbol) => owner,
        { Symbol: IParameterSymbol parameter } when call.Site is null =>
            parameter.Ordinal < call.Caller.Parameters.Length ? Owner.Of(call.Caller.Parameters[parameter.Ordinal]) : default,
        { Kind: OwnerKind.Static } => owner,
        _ => call.ExpressionFor(owner) is { } expression ? Of(expression, items: false, depth) : default,
    };

    private static (Routine?, Owner) Key(Routine routine, Owner owner) => (owner.Kind == OwnerKind.This ? routine : null, owner);

    private bool Mark(Routine routine, Owner owner) => _state.Add(Key(routine, owner));

    // A cache, which is no part of the state.
    private static bool IsExcluded(ISymbol member) => member.Has("NonSerializedAttribute")
        || (member is IPropertySymbol && member.ContainingType.GetMembers($"<{member.Name}>k__BackingField").Any(IsExcluded));

    // The parameter of a primary constructor or of an extension block.
    private static bool IsCaptured(IParameterSymbol parameter) => parameter.ContainingSymbol is INamedTypeSymbol
        || (parameter.ContainingSymbol is IMethodSymbol { MethodKind: MethodKind.Constructor } constructor
            && constructor.DeclaringSyntaxReferences.Any(reference => reference.GetSyntax() is TypeDeclarationSyntax));

    // With items, the question is who owns what the value contains: a copy of a list is new, but its items are not.
    private Owner Of(IOperation expression, bool items, int depth)
    {
        if (depth > Operations.MaxDepth)
        {
            return default;
        }

        if (!_known.TryGetValue((expression, items), out Owner owner))
        {
            _known[(expression, items)] = default;
            _known[(expression, items)] = owner = Trace(expression.Unconverted(), items, depth + 1);
        }

        return owner;
    }

    private Owner Trace(IOperation expression, bool items, int depth)
    {
        if (expression is IInvocationOperation or IPropertyReferenceOperation
            && _graph.CallsAt(expression).FirstOrDefault() is { } call
            && (expression is IInvocationOperation || call.Target.Bodies.Count > 0))
        {
            return InCaller(call, ResultOf(call.Target, items, depth), depth);
        }

        return expression switch
        {
            IInstanceReferenceOperation { ReferenceKind: InstanceReferenceKind.ContainingTypeInstance } => Owner.This,
            IInstanceReferenceOperation { ReferenceKind: InstanceReferenceKind.PatternInput } => First(true, [MatchedBy(expression)]),
            ILocalReferenceOperation or IParameterReferenceOperation => OfVariable(expression, items, depth),
            IMemberReferenceOperation { Instance: null } member => new Owner(OwnerKind.Static, member.Member.OriginalDefinition),
            IInvocationOperation { TargetMethod.Name: var name } use
                when Items.Contains(name) || Views.Contains(name) || Copies.Contains(name) =>
                Copies.Contains(name) && !items ? default
                : First(!Views.Contains(name) || items, [use.Receiver() ?? use.Arguments.FirstOrDefault()?.Value]),
            IConditionalOperation choice => First(items, [choice.WhenTrue, choice.WhenFalse]),
            ICoalesceOperation choice => First(items, [choice.Value, choice.WhenNull]),
            ISwitchExpressionOperation choice => First(items, choice.Arms.Select(arm => arm.Value)),
            IConditionalAccessOperation access => First(items, [access.WhenNotNull]),
            IAssignmentOperation assignment => First(items, [assignment.Target]),
            ICollectionExpressionOperation list when items => First(true, list.Elements.Select(e => (e as ISpreadOperation)?.Operand ?? e)),
            _ => First(expression.IsElement() || items, [expression.Container()]),
        };

        Owner First(bool ofItems, IEnumerable<IOperation?> candidates) =>
            candidates.OfType<IOperation>().Select(o => Of(o, ofItems, depth)).FirstOrDefault(owner => owner.Kind != OwnerKind.None);
    }

    private Owner ResultOf(Routine routine, bool items, int depth)
    {
        if (!_known.TryGetValue((routine, items), out Owner owner) && depth <= Operations.MaxDepth)
        {
            _known[(routine, items)] = default;
            IEnumerable<Owner> results = routine.Kind == RoutineKind.Junction
                ? routine.Calls.Select(call => InCaller(call, ResultOf(call.Target, items, depth + 1), depth))
                : routine.Operations.OfType<IReturnOperation>()
                    .Where(exit => exit.ReturnedValue is not null && exit.LambdaAround() is null)
                    .Select(exit => Of(exit.ReturnedValue!, items, depth));
            _known[(routine, items)] = owner = results.FirstOrDefault(result => result.Kind != OwnerKind.None);
        }

        return owner;
    }

    private Owner OfVariable(IOperation reference, bool items, int depth)
    {
        ISymbol variable = reference.Variable()!;
        List<(IOperation Where, IOperation Value, bool IsPart)> values = ValuesOf(variable);

        // The latest assignment decides if it surely ran, as in: if (!found) { job = new Job(); job.Name = name; }
        int latest = values.FindLastIndex(value => value.Value.Syntax.Span.End <= reference.Syntax.SpanStart);
        if (latest >= 0 && values[latest].Where.Parent is ISimpleAssignmentOperation { Parent.Parent: IBlockOperation block }
            && block.Syntax.Span.Contains(reference.Syntax.Span))
        {
            return Of(values[latest].Value, items, depth);
        }

        if (variable is IParameterSymbol parameter)
        {
            if (parameter.ContainingSymbol is not IMethodSymbol { MethodKind: MethodKind.AnonymousFunction } symbol)
            {
                return IsCaptured(parameter) ? Owner.This : Owner.Of(parameter);
            }

            // The parameter of a lambda stands for the items of the collection that gets the lambda.
            IOperation? lambda = reference.AndAncestors().OfType<IAnonymousFunctionOperation>().FirstOrDefault(o => o.Symbol.Same(symbol));
            return lambda?.User()?.Parent is IInvocationOperation call && call.TargetMethod.IsFramework() && call.Receiver() is { } source
                ? Of(source, items: true, depth)
                : default;
        }

        if (!_known.TryGetValue((variable, items), out Owner owner))
        {
            _known[(variable, items)] = default;
            _known[(variable, items)] = owner = values.Select(value => Of(value.Value, items || value.IsPart, depth))
                .FirstOrDefault(candidate => candidate.Kind != OwnerKind.None);
        }

        return owner;
    }

    private List<(IOperation Where, IOperation Value, bool IsPart)> ValuesOf(ISymbol variable)
    {
        if (!_values.TryGetValue(variable, out List<(IOperation, IOperation, bool)>? values))
        {
            _values[variable] = values = [];
            foreach (IOperation reference in _graph.ReferencesTo(variable))
            {
                IOperation? user = reference.AndAncestors().Skip(1)
                    .FirstOrDefault(o => o is not (ITupleOperation or IDeclarationExpressionOperation));
                (IOperation? value, bool isPart) = (reference, user) switch
                {
                    (IVariableDeclaratorOperation { Initializer: { } initializer }, _) => (initializer.Value, false),
                    (IPatternOperation, _) => (MatchedBy(reference), false),
                    (IVariableDeclaratorOperation or ILocalReferenceOperation { IsDeclaration: true }, IForEachLoopOperation loop) =>
                        (loop.Collection, true),
                    (_, IDeconstructionAssignmentOperation assignment) when reference.IsOverwritten() =>
                        (PartFor(reference, assignment), false),
                    (_, IAssignmentOperation assignment) when reference.IsOverwritten() => (assignment.Value, false),
                    (_, IArgumentOperation { Parent: IInvocationOperation call }) when reference.IsOverwritten() => (call.Receiver(), true),
                    _ => ((IOperation?)null, false),
                };
                if (value is not null)
                {
                    values.Add((reference, value, isPart));
                }
            }
        }

        return values;
    }

    // In var (from, to) = (Find(a), Find(b)), each variable has a value of its own.
    private static IOperation PartFor(IOperation variable, IDeconstructionAssignmentOperation assignment)
    {
        IOperation target = variable.Parent is IDeclarationExpressionOperation declaration ? declaration : variable;
        return target.Parent is ITupleOperation { Parent: not ITupleOperation } targets
            && assignment.Value.Unconverted() is ITupleOperation values && values.Elements.Length == targets.Elements.Length
                ? values.Elements[targets.Elements.IndexOf(target)]
                : assignment.Value;
    }

    private static IOperation? MatchedBy(IOperation pattern) => pattern.AndAncestors()
        .Select(o => (o as IIsPatternOperation)?.Value ?? (o as ISwitchExpressionOperation)?.Value ?? (o as ISwitchOperation)?.Value)
        .FirstOrDefault(value => value is not null);
}
