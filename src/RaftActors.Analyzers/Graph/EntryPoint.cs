namespace RaftActors.Analyzers.Graph;

/// <summary>A method that RaftActors calls, and the rules that hold for everything that it runs.</summary>
internal sealed record EntryPoint(INamedTypeSymbol Machine, IMethodSymbol Method, Rule Rules)
{
    public string Name => Method.Name.EndsWith("Apply", StringComparison.Ordinal) && Method.Parameters.Length > 0
        ? $"{Method.Title()}({Method.Parameters[0].Type.ToDisplayString(SymbolDisplayFormat.MinimallyQualifiedFormat)})"
        : Method.Title();

    public static IEnumerable<EntryPoint> In(Hierarchy hierarchy) =>
        from type in hierarchy.Types
        from declared in type.AllInterfaces.Concat(type.AndBases().Skip(1))
        where IsContract(declared)
        from member in declared.GetMembers().OfType<IMethodSymbol>()
        let rules = RulesOf(member, type)
        where rules != Rule.None
        let method = hierarchy.Implementation(type, member)
        where method is not null && hierarchy.IsOwn(method)
        select new EntryPoint(type, method, rules);

    // By name, with any number of type arguments.
    private static bool IsContract(INamedTypeSymbol type) => type.Name switch
    {
        "IStateMachine" or "ITimedStateMachine" or "IApply" or "ITimedApply" or "ISnapshotOf" or "IStreamedSnapshots" or "IMovedFrom" =>
            type.Namespace() == "RaftActors",
        "SqliteStateMachine" => type.Namespace() == "RaftActors.Sqlite",
        _ => false,
    };

    private static Rule RulesOf(IMethodSymbol member, INamedTypeSymbol machine) => member.Name switch
    {
        // Only typed commands are rejected, and a store undoes what a rejected command wrote. An engine of one's own needs its files.
        "Apply" or "OnVersionRaised" or "Import" =>
            machine.Is("RaftActors.Sqlite.SqliteStateMachine") ? Rule.All & ~Rule.LateRejection
            : machine.Is("RaftActors.IStateOnDisk") ? Rule.All & ~(Rule.LateRejection | Rule.IO)
            : member.Name == "Apply" && member.ContainingType.IsGenericType ? Rule.All
            : Rule.All & ~Rule.LateRejection,
        "StateHash" or "Load" => Rule.Values | Rule.Statics | Rule.HashOrder,

        // Members compare what Save returns, but not the order of lists that it makes.
        "Save" => Rule.Values | Rule.Statics,

        // These bytes are not compared, and may pass through temporary files. They only have to mean the same on another member.
        "SaveSnapshotAsync" => Rule.HashCode | Rule.Culture,
        "LoadSnapshotAsync" => Rule.HashCode | Rule.Culture | Rule.Clock,
        _ => Rule.None,
    };
}
