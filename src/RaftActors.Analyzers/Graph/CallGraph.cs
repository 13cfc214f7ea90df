using Microsoft.CodeAnalysis.CSharp.Syntax;

namespace RaftActors.Analyzers.Graph;

/// <summary>The code that the entry points reach. Only that code is bound, and each part of it is scanned once.</summary>
internal sealed class CallGraph
{
    private readonly Hierarchy _hierarchy;
    private readonly HashSet<ISymbol> _machines = new(SymbolEqualityComparer.Default);
    private readonly Dictionary<SyntaxTree, SemanticModel> _models = [];
    private readonly Dictionary<(Purpose, ISymbol, ISymbol?), Routine> _routines = [];
    private readonly Dictionary<IOperation, Routine> _bodies = [];
    private readonly Dictionary<IOperation, List<Call>> _calls = [];
    private readonly Dictionary<ISymbol, List<IOperation>> _references = new(SymbolEqualityComparer.Default);
    private readonly Dictionary<ISymbol, ILookup<ISymbol?, IOperation>> _constructions = new(SymbolEqualityComparer.Default);
    private readonly Dictionary<ISymbol, List<ISymbol>> _initialized = new(SymbolEqualityComparer.Default);
    private readonly Queue<Action> _work = [];

    public CallGraph(Compilation compilation, Hierarchy hierarchy, List<EntryPoint> entries, CancellationToken cancellation)
    {
        (Compilation, _hierarchy, Cancellation) = (compilation, hierarchy, cancellation);
        foreach (EntryPoint entry in entries)
        {
            _machines.UnionWith(entry.Machine.AndBases().Select(type => type.OriginalDefinition));
            RoutineOf(entry.Method).IsEntryPoint = true;
        }

        // A queue, because a chain of calls may be deeper than the stack.
        while (_work.Count > 0)
        {
            cancellation.ThrowIfCancellationRequested();
            _work.Dequeue()();
        }
    }

    private enum Purpose
    {
        Method,
        Dispatch,
        Initializer,
        AllInitializers,
        InitialValue,
    }

    public Compilation Compilation { get; }

    public CancellationToken Cancellation { get; }

    public List<Routine> Routines { get; } = [];

    public bool IsOwn(ISymbol symbol) => _hierarchy.IsOwn(symbol);

    /// <summary>The calls of methods that an operation makes.</summary>
    public IReadOnlyList<Call> CallsAt(IOperation site) => _calls.TryGetValue(site, out List<Call>? calls) ? calls : [];

    /// <summary>Where the reached code declares or mentions a local, parameter, field or property.</summary>
    public IReadOnlyList<IOperation> ReferencesTo(ISymbol variable) =>
        _references.TryGetValue(variable.OriginalDefinition, out List<IOperation>? references) ? references : [];

    public Routine? RoutineAround(IOperation operation) =>
        operation.AndAncestors().Select(o => _bodies.TryGetValue(o, out Routine? routine) ? routine : null).FirstOrDefault(r => r != null);

    public Routine RoutineOf(IMethodSymbol method)
    {
        method = method.OriginalDefinition;
        method = method.PartialImplementationPart ?? method;
        return Get(Purpose.Method, method, null, routine => Scan(routine, BodiesOf(method)));
    }

    public IOperation? Bind(SyntaxNode node)
    {
        if (!_models.TryGetValue(node.SyntaxTree, out SemanticModel? model))
        {
            _models[node.SyntaxTree] = model = Compilation.GetSemanticModel(node.SyntaxTree);
        }

        return model.GetOperation(node, Cancellation);
    }

    public IOperation? InitializerOf(ISymbol member) => Declarations(member)
        .Select(node => (node as VariableDeclaratorSyntax)?.Initializer ?? (node as PropertyDeclarationSyntax)?.Initializer)
        .Select(initializer => initializer is null ? null : Bind(initializer))
        .FirstOrDefault(operation => operation is not null);

    private IEnumerable<SyntaxNode> Declarations(ISymbol symbol) =>
        IsOwn(symbol) ? symbol.DeclaringSyntaxReferences.Select(reference => reference.GetSyntax(Cancellation)) : [];

    private IEnumerable<IOperation> BodiesOf(IMethodSymbol method) => Declarations(method)
        .Select(node => node switch
        {
            LocalFunctionStatementSyntax => (Bind(node) as ILocalFunctionOperation)?.Body,
            TypeDeclarationSyntax type =>
                type.BaseList?.Types.FirstOrDefault() is PrimaryConstructorBaseTypeSyntax call ? Bind(call) : null,
            BaseMethodDeclarationSyntax or AccessorDeclarationSyntax or ArrowExpressionClauseSyntax => Bind(node),
            _ => null,
        })
        .OfType<IOperation>();

    private Routine Get(Purpose purpose, ISymbol symbol, ISymbol? detail, Action<Routine> fill)
    {
        if (!_routines.TryGetValue((purpose, symbol, detail), out Routine? routine))
        {
            RoutineKind kind = purpose switch
            {
                Purpose.Method => RoutineKind.Method,
                Purpose.Dispatch or Purpose.AllInitializers => RoutineKind.Junction,
                _ => RoutineKind.InitialValue,
            };
            _routines[(purpose, symbol, detail)] = routine = new Routine(kind, symbol.OriginalDefinition);
            Routines.Add(routine);
            _work.Enqueue(() => fill(routine));
        }

        return routine;
    }

    private void Scan(Routine routine, IEnumerable<IOperation> bodies)
    {
        foreach (IOperation body in bodies)
        {
            _bodies[body] = routine;
            routine.Bodies.Add(body);
            routine.Operations.AddRange(body.AndDescendants());
        }

        foreach (IOperation operation in routine.Operations)
        {
            if (operation.Variable() is { } variable)
            {
                _references.ListOf(variable).Add(operation);
            }

            if (!Sinks.IsSink(operation))
            {
                Follow(routine, operation);
            }
        }
    }

    private void Follow(Routine routine, IOperation operation)
    {
        switch (operation)
        {
            case IInvocationOperation call:
                Link(call.TargetMethod, call.Instance, call.IsVirtual || call.ConstrainedToType is not null);
                break;
            case IMethodReferenceOperation reference:
                Link(reference.Method, reference.Instance, reference.IsVirtual);
                break;
            case IObjectCreationOperation { Constructor: { } constructor } creation when IsOwn(constructor):
                FollowCreation(routine, creation, constructor.OriginalDefinition);
                break;
            case IFieldReferenceOperation field:
                FollowInitialValue(routine, field);
                break;
            case IPropertyReferenceOperation property:
                bool isVirtual = property.Instance?.Syntax is not BaseExpressionSyntax;
                Link(property.IsOverwritten() ? null : property.Property.GetMethod, property.Instance, isVirtual);
                Link(property.IsWritten() ? property.Property.SetMethod : null, property.Instance, isVirtual);
                FollowInitialValue(routine, property);
                break;
            case IForEachLoopOperation loop:
                LinkByName("GetEnumerator", loop.Collection.Unconverted());
                break;
            case ISpreadOperation spread:
                LinkByName("GetEnumerator", spread.Operand.Unconverted());
                break;
            case IInterpolationOperation hole:
                LinkByName("ToString", hole.Expression.Unconverted());
                break;
            case IBinaryOperation { OperatorMethod: null, Type.SpecialType: SpecialType.System_String } concatenation:
                LinkByName("ToString", concatenation.LeftOperand.Unconverted());
                LinkByName("ToString", concatenation.RightOperand.Unconverted());
                break;
            default:
                IMethodSymbol? method = (operation as IBinaryOperation)?.OperatorMethod ?? (operation as IUnaryOperation)?.OperatorMethod
                    ?? (operation as IConversionOperation)?.OperatorMethod ?? (operation as ICompoundAssignmentOperation)?.OperatorMethod
                    ?? (operation as IIncrementOrDecrementOperation)?.OperatorMethod;
                Link(method, null, mayBeVirtual: false);
                break;
        }

        void LinkByName(string name, IOperation receiver)
        {
            if (receiver.Type is INamedTypeSymbol type && IsOwn(type))
            {
                IEnumerable<IMethodSymbol> methods = type.AndBases().SelectMany(t => t.GetMembers(name)).OfType<IMethodSymbol>();
                Link(methods.FirstOrDefault(candidate => candidate.Parameters.IsEmpty), receiver, mayBeVirtual: true);
            }
        }

        void Link(IMethodSymbol? method, IOperation? receiver, bool mayBeVirtual)
        {
            if (method is not null && TargetOf(method, receiver, mayBeVirtual) is { } target)
            {
                _calls.ListOf(operation).Add(Connect(routine, target, operation, receiver));
            }
        }
    }

    private Routine? TargetOf(IMethodSymbol method, IOperation? receiver, bool mayBeVirtual)
    {
        if (!mayBeVirtual || method is { IsVirtual: false, IsAbstract: false, IsOverride: false })
        {
            return IsOwn(method) ? RoutineOf(method) : null;
        }

        // A call on an IDisposable or an object says nothing about which of the application's classes is meant.
        INamedTypeSymbol type = receiver?.Type as INamedTypeSymbol ?? method.ContainingType;
        return !IsOwn(type) && type.IsFramework() ? null : Get(Purpose.Dispatch, method.ConstructedFrom, type, junction =>
        {
            IEnumerable<IMethodSymbol> targets = _hierarchy.Implementations(type, method.ConstructedFrom);
            foreach (Routine target in targets.Select(RoutineOf).Distinct())
            {
                Connect(junction, target);
            }
        });
    }

    private void FollowCreation(Routine routine, IObjectCreationOperation creation, IMethodSymbol constructor)
    {
        _calls.ListOf(creation).Add(Connect(routine, RoutineOf(constructor), creation));
        INamedTypeSymbol type = constructor.ContainingType;
        Routine rest = Get(Purpose.AllInitializers, constructor, null, junction =>
        {
            // The framework's sorting calls these.
            foreach (IMethodSymbol comparison in type.GetMembers("Compare").Concat(type.GetMembers("CompareTo")).OfType<IMethodSymbol>())
            {
                Connect(junction, RoutineOf(comparison));
            }

            // A constructor without a body still calls that of its base class.
            if (type.BaseType?.InstanceConstructors.FirstOrDefault(c => c.Parameters.IsEmpty) is { } inherited && IsOwn(inherited)
                && RoutineOf(constructor).Bodies.Count == 0)
            {
                Connect(junction, RoutineOf(inherited));
            }
        });
        Connect(routine, rest, creation);

        // A default that the object initializer replaces, as in new Order { Id = command.Id }, does no harm.
        HashSet<ISymbol?> replaced = new(
            creation.Initializer?.Initializers.OfType<IAssignmentOperation>().Select(assignment => assignment.Target.Variable()) ?? [],
            SymbolEqualityComparer.Default);
        foreach (ISymbol member in DefaultsOf(constructor).Where(member => !replaced.Contains(member)))
        {
            Connect(routine, Get(Purpose.Initializer, member, null, initial => Scan(initial, [InitializerOf(member)!])), creation);
        }
    }

    // The members whose initializers compute something that the constructor keeps.
    private List<ISymbol> DefaultsOf(IMethodSymbol constructor)
    {
        if (!_initialized.TryGetValue(constructor, out List<ISymbol>? members))
        {
            HashSet<ISymbol?> replaced = new(
                BodiesOf(constructor).SelectMany(body => body.AndDescendants()).Where(o => o.IsOverwritten()).Select(o => o.Variable()),
                SymbolEqualityComparer.Default);
            _initialized[constructor] = members =
            [
                .. from type in constructor.ContainingType.AndBases()
                   from member in type.OriginalDefinition.GetMembers()
                   where member is IFieldSymbol or IPropertySymbol && !member.IsStatic && !replaced.Contains(member)
                   where InitializerOf(member) is ISymbolInitializerOperation { Value.ConstantValue.HasValue: false }
                   select member,
            ];
        }

        return members;
    }

    // Only what is read counts: a state machine's constructor may also open files or start timers for other purposes. The members of
    // other objects, such as a command's, may have got their values on the proposer's node.
    private void FollowInitialValue(Routine routine, IMemberReferenceOperation reference)
    {
        ISymbol member = reference.Member.OriginalDefinition;
        if (IsOwn(member) && (member.IsStatic || _machines.Contains(member.ContainingType)) && !reference.IsOverwritten())
        {
            Connect(routine, Get(Purpose.InitialValue, member, null, initial => Scan(initial, Sources())), reference);
        }

        IEnumerable<IOperation> Sources() =>
            new[] { InitializerOf(member) }.OfType<IOperation>().Concat(ConstructionOf(member.ContainingType)[member]);
    }

    // The statements of a type's constructors, by the member that they assign or fill.
    private ILookup<ISymbol?, IOperation> ConstructionOf(INamedTypeSymbol type)
    {
        if (!_constructions.TryGetValue(type, out ILookup<ISymbol?, IOperation>? statements))
        {
            _constructions[type] = statements = (
                from constructor in type.Constructors
                from body in BodiesOf(constructor)
                from statement in body.AndDescendants().OfType<IExpressionStatementOperation>()
                from change in Change.At(statement.Operation)
                select (Member: change.Target.Path().LastOrDefault(o => o is IMemberReferenceOperation)?.Variable(), Statement: statement))
                .ToLookup(pair => pair.Member, pair => (IOperation)pair.Statement, SymbolEqualityComparer.Default)!;
        }

        return statements;
    }

    private static Call Connect(Routine caller, Routine target, IOperation? site = null, IOperation? receiver = null)
    {
        Call call = new(caller, target, site, receiver);
        caller.Calls.Add(call);
        target.Callers.Add(call);
        return call;
    }
}
