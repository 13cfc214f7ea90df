using Microsoft.CodeAnalysis.CSharp.Syntax;
using RaftActors.Analyzers.Graph;

namespace RaftActors.Analyzers.Checks;

/// <summary>What an expression is a view of: it shows that data, and follows its changes.</summary>
/// <param name="Data">The innermost expression.</param>
/// <param name="IsStorable">A snapshot keeps the link, as it does for <c>Keys</c> and <c>AsReadOnly()</c>.</param>
internal sealed record ViewSource(IOperation Data, bool IsStorable)
{
    public static bool IsSlice(ITypeSymbol? type) =>
        type.WithoutNullable() is { Name: "ArraySegment" or "Memory" or "ReadOnlyMemory" } slice && slice.Namespace() == "System";

    /// <summary>Null unless it is a view.</summary>
    public static ViewSource? Of(IOperation value)
    {
        if (value is IConversionOperation { Operand: { Type: IArrayTypeSymbol } array } && IsSlice(value.Type))
        {
            return new(array, IsStorable: false);
        }

        value = value.Unconverted();
        (IOperation? source, bool isStorable) = value switch
        {
            ITranslatedQueryOperation query => (query.Operation, true),
            IInvocationOperation { TargetMethod.Name: "AsReadOnly" or "AsEnumerable" } call when call.TargetMethod.IsFramework() =>
                (call.Receiver(), true),
            IInvocationOperation call when IsLazy(call.TargetMethod) || (IsSlice(call.Type) && call.TargetMethod.IsFramework()) =>
                (call.Instance ?? call.Arguments.FirstOrDefault()?.Value, false),
            IPropertyReferenceOperation { Property.Name: "Keys" or "Values" or "UnorderedItems" } view
                when view.Property.IsIn("System.Collections") && !view.Property.IsIn("System.Collections.Concurrent") =>
                (view.Instance, view.Property.Name != "UnorderedItems"),
            IObjectCreationOperation { Arguments.Length: > 0, Type: { } type } made when IsSlice(type) || IsWrapper(type) =>
                (made.Arguments[0].Value, !IsSlice(type)),
            _ => (null, false),
        };
        return source is null ? null
            : Of(source) is { } inner ? inner with { IsStorable = isStorable && inner.IsStorable }
            : new(source.Unconverted(), isStorable);
    }

    private static bool IsWrapper(ITypeSymbol type) =>
        type.IsIn("System.Collections.ObjectModel") && type.Name.StartsWith("ReadOnly", StringComparison.Ordinal);

    private static bool IsLazy(IMethodSymbol method) => method.IsFramework()
        ? method.Name == "GetViewBetween" || method.OriginalDefinition.ReturnType.Name is "IEnumerable" or "IOrderedEnumerable"
        : method.DeclaringSyntaxReferences.Any(source => source.GetSyntax().DescendantNodes().OfType<YieldStatementSyntax>().Any());
}
