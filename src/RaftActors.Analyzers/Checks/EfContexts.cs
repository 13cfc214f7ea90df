using RaftActors.Analyzers.Graph;

namespace RaftActors.Analyzers.Checks;

/// <summary>Tells EF Core on the member's own database, which is no IO, from EF Core on another.</summary>
internal sealed class EfContexts
{
    private const string DbContext = "Microsoft.EntityFrameworkCore.DbContext";

    // The classes of context that a SqliteStateMachine creates on its Connection.
    private readonly List<ITypeSymbol> _onConnection;

    public EfContexts(CallGraph graph) => _onConnection =
    [
        .. from routine in graph.Routines
           where routine.Operations.Any(PassesConnection)
           from creation in routine.Operations.OfType<IObjectCreationOperation>()
           from type in creation.Type is INamedTypeSymbol named ? named.TypeArguments.Add(named) : []
           where type.Is(DbContext)
           select type,
    ];

    public static Finding? Check(IOperation operation) =>
        PassesConnection(operation) ? new Finding(Rule.Guid, operation, "A DbContext that generates keys") : null;

    public bool IsHarmless(Finding finding) => _onConnection.Count > 0 && finding.At.Member() is { } member && finding.Rule switch
    {
        Rule.IO when member.ContainingType.Is("Microsoft.EntityFrameworkCore.DbSet") => true,
        Rule.IO when finding.At is IObjectCreationOperation => IsOnConnection(finding.At.Type),
        Rule.IO when member.ContainingType.Is(DbContext) =>
            IsOnConnection(((finding.At as IInvocationOperation)?.Instance ?? finding.At.Container())?.Type ?? member.ContainingType),

        // On the member's database they complete at once.
        Rule.Tasks => member.IsIn("Microsoft.EntityFrameworkCore"),

        // These become SQL, which has no culture, and the replicated time.
        Rule.Culture => member.ContainingType.Name == "Queryable"
            || (member.ContainingType.Name is "String" or "Enumerable" && member.Name is not ("Format" or "Join") && IsInQuery(finding.At)),
        Rule.Clock => member is { Name: "UtcNow", ContainingType.Name: "DateTime" } && IsInQuery(finding.At),
        _ => false,
    };

    private static bool IsInQuery(IOperation operation) => operation.AndAncestors()
        .Any(outer => outer is IAnonymousFunctionOperation && outer.Parent?.Type.Is("System.Linq.Expressions.Expression") == true);

    private static bool PassesConnection(IOperation operation) =>
        (operation is IInvocationOperation { TargetMethod.Name: "UseSqlite" }
            || (operation is IObjectCreationOperation && operation.Type.Is(DbContext)))
        && operation.Arguments().Any(argument => argument.Value.Unconverted() is IPropertyReferenceOperation
        {
            Property: { Name: "Connection", ContainingType.Name: "SqliteStateMachine" },
        });

    private bool IsOnConnection(ITypeSymbol? type) => type.Is(DbContext)
        && _onConnection.Any(context => context.AndBases().Any(super => super.OriginalDefinition.Same(type!.OriginalDefinition)));
}
