namespace RaftActors.Analyzers.Graph;

/// <summary>Where values go to be read by people, and never come back into the state: logs, metrics, traces and exceptions.</summary>
internal static class Sinks
{
    private static readonly string[] Namespaces =
    [
        "Microsoft.Extensions.Logging", "Serilog", "NLog", "log4net", "OpenTelemetry", "Prometheus",
        "System.Diagnostics.Metrics", "System.Diagnostics.Tracing",
    ];

    private static readonly HashSet<string> Types =
    [
        "Akka.Event.ILoggingAdapter", "System.Diagnostics.Activity", "System.Diagnostics.ActivitySource", "System.Diagnostics.Debug",
        "System.Diagnostics.TagList", "System.Diagnostics.Trace", "System.Diagnostics.TraceSource",
    ];

    public static bool IsSink(IOperation operation) => operation switch
    {
        IObjectCreationOperation creation => IsSink(creation.Type) || creation.Type.Is("System.Exception"),
        IInvocationOperation { TargetMethod: var method } call =>
            IsSink(method.ContainingType) || IsSink(call.Receiver()?.Type)
            || (method.Name is "Write" or "WriteLine" && (call.Instance?.Member() ?? method).ContainingType.Is("System.Console"))
            || method.Has("LoggerMessageAttribute")

            // What LoggerMessage.Define returns.
            || (method is { MethodKind: MethodKind.DelegateInvoke, ReturnsVoid: true } && IsSink(method.Parameters.FirstOrDefault()?.Type)),

        // The IDs of a trace do come back, for example into an audit record.
        IPropertyReferenceOperation { Property: var property } =>
            IsSink(property.ContainingType) && property.Name is not ("Id" or "RootId" or "SpanId" or "TraceId"),
        _ => false,
    };

    private static bool IsSink(ITypeSymbol? type) => type.AndBases().Any(super =>
        super.FullName() is var name
        && (Types.Contains(name) || Namespaces.Any(outer => name.StartsWith(outer, StringComparison.Ordinal) && super.IsIn(outer))));
}
