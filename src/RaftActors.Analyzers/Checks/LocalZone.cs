using RaftActors.Analyzers.Graph;

namespace RaftActors.Analyzers.Checks;

/// <summary>Finds a DateTime without a kind that becomes a point in time, for which .NET silently takes the node's time zone.</summary>
internal static class LocalZone
{
    public static Finding? Check(IOperation operation, CallGraph graph) => ConvertedBy(operation) is { } time && LacksKind(time, graph)
        ? new Finding(
            Rule.Environment,
            operation,
            $"{time.Quote()} has no DateTimeKind, so it is read in the node's time zone. Write new DateTimeOffset(value, TimeSpan.Zero)")
        : null;

    private static IOperation? ConvertedBy(IOperation operation) => operation switch
    {
        IConversionOperation { OperatorMethod.ContainingType.Name: "DateTimeOffset" } conversion => conversion.Operand,
        IObjectCreationOperation { Type.Name: "DateTimeOffset", Arguments.Length: 1 } creation => creation.Arguments[0].Value,
        IInvocationOperation { TargetMethod.Name: "ToUniversalTime", Instance: { Type.Name: "DateTime" } time } => time,
        _ => null,
    };

    // Only where the expression shows it: a DateTime of a command or of the state is usually UTC.
    private static bool LacksKind(IOperation? time, CallGraph graph)
    {
        for (int depth = 0; time is not null && depth < Operations.MaxDepth; depth++)
        {
            time = time.Unconverted();
            switch (time.Member())
            {
                case { ContainingType.Name: "DateTimeOffset", Name: "Date" or "DateTime" }:
                    return true;
                case { ContainingType.Name: "DateTime", Name: ".ctor" } or { ContainingType.Name: "DateOnly", Name: "ToDateTime" }:
                    return !time.Arguments().Any(argument => argument.Parameter?.Type.Name == "DateTimeKind");
            }

            time = time switch
            {
                IPropertyReferenceOperation { Property: { Name: "Date", ContainingType.Name: "DateTime" } } day => day.Instance,
                IInvocationOperation { TargetMethod: { ContainingType.Name: "DateTime", Name: var name } } call
                    when name.StartsWith("Add", StringComparison.Ordinal) => call.Instance,
                IBinaryOperation sum => sum.LeftOperand,
                ILocalReferenceOperation { Local: var local } when !graph.ReferencesTo(local).Any(reference => reference.IsOverwritten()) =>
                    graph.ReferencesTo(local).OfType<IVariableDeclaratorOperation>().FirstOrDefault()?.Initializer?.Value,
                _ => null,
            };
        }

        return false;
    }
}
