using RaftActors.Analyzers.Graph;

namespace RaftActors.Analyzers.Checks;

/// <summary>Tells EF Core on the member's own database, which is no IO, from EF Core on another.</summary>
internal sealed class EfContexts
{
    private const string DbContext = "Microsoft.EntityFrameworkCore.DbContext";

    private readonly CallGraph _graph;
    private readonly List<EntryPoint> _entries;
    private readonly List<ITypeSymbol> _ofMachines;

    // Those that a plain SqliteStateMachine creates on its Connection.
    private readonly List<ITypeSymbol> _onConnection;

    private readonly bool _hasReplicatedTime;

    public EfContexts(CallGraph graph, List<EntryPoint> entries)
    {
        (_graph, _entries) = (graph, entries);
        _ofMachines = [.. entries.Select(entry => EntryPoint.ContextOf(entry.Machine)).OfType<ITypeSymbol>()];
        _hasReplicatedTime = _ofMachines.Count > 0 && graph.Routines.Any(routine => routine.Operations.Any(IsReplicatedTime));
        _onConnection =
        [
            .. from routine in graph.Routines
               where routine.Operations.Any(PassesConnection)
               from operation in routine.Operations
               from type in operation.Type is INamedTypeSymbol named ? named.TypeArguments.Add(named) : []
               where type.Is(DbContext)
               select type,
        ];
    }

    private bool IsUsed => _ofMachines.Count + _onConnection.Count > 0;

    public Finding? Check(IOperation operation) =>
        PassesConnection(operation) ? new Finding(
            Rule.Guid, operation, "EF Core outside of a DbContextStateMachine (in the package RaftActors.EntityFrameworkCore)")
        : _ofMachines.Count > 0 && IsAmong(_ofMachines, operation.Type) && ComesFromOutside(operation)
            ? new Finding(Rule.IO, operation, $"{operation.Quote()}, which is not the state machine's Db,")
        : null;

    public bool IsHarmless(Finding finding) => IsUsed && finding.At.Member() is { } member && finding.Rule switch
    {
        Rule.IO when member.ContainingType.Is("Microsoft.EntityFrameworkCore.DbSet") => true,
        Rule.IO when finding.At is IObjectCreationOperation => IsAmong(_onConnection, finding.At.Type),
        Rule.IO when member.ContainingType.Is(DbContext) => IsAmong(
            _ofMachines.Concat(_onConnection),
            ((finding.At as IInvocationOperation)?.Instance ?? finding.At.Container())?.Type ?? member.ContainingType),

        // On the member's database they complete at once.
        Rule.Tasks => member.IsIn("Microsoft.EntityFrameworkCore"),

        // Which clock a context or an interceptor was given is checked when the member starts.
        Rule.Clock when _hasReplicatedTime && finding.At is IInvocationOperation { Instance: { Type.Name: "TimeProvider" } clock } =>
            IsReplicatedTime(clock) || IsGivenToContext(clock),

        // These become SQL, which has no culture, and the replicated time.
        Rule.Culture => member.ContainingType.Name == "Queryable"
            || (member.ContainingType.Name is "String" or "Enumerable" && member.Name is not ("Format" or "Join") && IsInQuery(finding.At)),
        Rule.Clock => member is { Name: "UtcNow", ContainingType.Name: "DateTime" } && IsInQuery(finding.At),
        _ => false,
    };

    private static bool IsReplicatedTime(IOperation operation) =>
        operation is IPropertyReferenceOperation { Property: { Name: "ReplicatedTime", ContainingType.Name: "DbContextStateMachine" } };

    private static bool IsGivenToContext(IOperation clock) =>
        ((clock as IParameterReferenceOperation)?.Parameter ?? (clock as IMemberReferenceOperation)?.Member)
            is { IsStatic: false, ContainingType: { } owner }
        && (owner.Is(DbContext) || owner.Is("Microsoft.EntityFrameworkCore.ValueGeneration.ValueGenerator")
            || owner.AllInterfaces.Any(contract => contract.Name == "IInterceptor"));

    private static bool IsInQuery(IOperation operation) => operation.AndAncestors()
        .Any(outer => outer is IAnonymousFunctionOperation && outer.Parent?.Type.Is("System.Linq.Expressions.Expression") == true);

    private static bool IsAmong(IEnumerable<ITypeSymbol> contexts, ITypeSymbol? type) => type.Is(DbContext)
        && contexts.Any(context => context.AndBases().Any(super => super.OriginalDefinition.Same(type!.OriginalDefinition)));

    private static bool PassesConnection(IOperation operation) =>
        (operation is IInvocationOperation { TargetMethod.Name: "UseSqlite" }
            || (operation is IObjectCreationOperation && operation.Type.Is(DbContext)))
        && operation.Arguments().Any(argument => argument.Value.Unconverted() is IPropertyReferenceOperation
        {
            Property: { Name: "Connection", ContainingType.Name: "SqliteStateMachine" },
        });

    // A context that was injected, or that a factory makes, has the options of the application.
    private bool ComesFromOutside(IOperation context) => context switch
    {
        IInvocationOperation call => !_graph.IsOwn(call.TargetMethod),
        IFieldReferenceOperation { Field: var field } => field.IsStatic || IsMachine(field.ContainingType),
        IParameterReferenceOperation { Parameter.ContainingSymbol: IMethodSymbol { MethodKind: MethodKind.Constructor } constructor } =>
            IsMachine(constructor.ContainingType),
        _ => false,
    };

    private bool IsMachine(INamedTypeSymbol type) =>
        _entries.Any(entry => entry.Machine.AndBases().Any(super => super.OriginalDefinition.Same(type.OriginalDefinition)));
}
