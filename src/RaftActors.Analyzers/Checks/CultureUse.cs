using RaftActors.Analyzers.Graph;

namespace RaftActors.Analyzers.Checks;

/// <summary>Finds formatting, parsing, casing and sorting that follow the culture of the node.</summary>
internal static class CultureUse
{
    private const string PassCulture = "Pass CultureInfo.InvariantCulture";
    private const string FormatFirst = "Format it with ToString(CultureInfo.InvariantCulture)";
    private const string FormatMembers = "Override the record's ToString, and format its members with CultureInfo.InvariantCulture";
    private const string PassComparer = "Pass StringComparer.Ordinal";

    public static Finding? Check(IOperation operation) => AdviceFor(operation) is { } advice
        ? new Finding(Rule.Culture, operation, $"{operation.Quote()} depends on the node's culture. {advice}")
        : null;

    private static string? AdviceFor(IOperation operation) => operation switch
    {
        IMemberReferenceOperation { Member: var member } when member.IsIn("System") && member.Name is
            "CurrentCulture" or "CurrentUICulture" or "CurrentCultureIgnoreCase" or "InstalledUICulture"
            or "CurrentInfo" or "CurrentRegion" =>
            member.ContainingType.Name is "StringComparer" or "StringComparison"
                ? $"Use {member.ContainingType.Name}.Ordinal or OrdinalIgnoreCase"
                : "Use CultureInfo.InvariantCulture",
        IInterpolationOperation hole when PrintsFormatted(hole.Expression) => FormatMembers,
        IInvocationOperation { TargetMethod.Name: "ToString", Instance: { } value } when PrintsFormatted(value) => FormatMembers,
        IMethodReferenceOperation { Method: { Name: "Parse", Parameters.Length: 1 } parse } when IsFormattedType(parse.ContainingType) =>
            "Call it in a lambda, with CultureInfo.InvariantCulture",
        IInterpolationOperation hole when IsFormatted(hole.Expression, hole.FormatString)
            && hole.Parent?.Parent?.Type?.Name is not ("FormattableString" or "IFormattable") =>
            "Write string.Create(CultureInfo.InvariantCulture, $\"...\")",
        IBinaryOperation { OperatorMethod: null } sum when sum.Type.IsString() =>
            IsFormatted(sum.LeftOperand) || IsFormatted(sum.RightOperand) ? FormatFirst : null,
        ICompoundAssignmentOperation { OperatorMethod: null } sum when sum.Type.IsString() => IsFormatted(sum.Value) ? FormatFirst : null,
        IInvocationOperation call when call.TargetMethod.IsIn("System") && !Takes(call, "IFormatProvider", "CultureInfo") =>
            AdviceFor(call),
        IObjectCreationOperation or ICollectionExpressionOperation or IFieldReferenceOperation { Field.Name: "Empty" } =>
            CreatesSortedStrings(operation) ? "Create it with StringComparer.Ordinal" : null,
        _ => null,
    };

    private static string? AdviceFor(IInvocationOperation call)
    {
        IMethodSymbol method = call.TargetMethod;
        INamedTypeSymbol type = method.ContainingType;
        IOperation? first = call.Arguments.FirstOrDefault()?.Value;
        IOperation? format = call.Arguments.FirstOrDefault(argument => argument.Parameter?.Name == "format")?.Value;
        return (type.Name, method.Name) switch
        {
            ("String" or "Char", "ToUpper" or "ToLower") => $"Use {method.Name}Invariant",
            ("String", "CompareTo") => "Use string.CompareOrdinal",
            ("String", "Compare" or "StartsWith" or "EndsWith" or "IndexOf" or "LastIndexOf") =>
                first?.Type.IsString() == true && !Takes(call, "StringComparison") ? "Pass StringComparison.Ordinal" : null,
            ("String", "Format") or ("StringBuilder", "AppendFormat") => Values(call).Any(IsFormattedType) ? PassCulture : null,
            ("String", "Join" or "Concat") or ("StringBuilder", "Append" or "AppendJoin" or "Insert")
                or ("TextWriter", "Write" or "WriteLine") =>
                Values(call).Concat(method.TypeArguments).Any(IsFormattedType) ? FormatFirst : null,
            (_, "AppendFormatted") => first is not null && IsFormatted(first, format) && !HasProvider(call) ? PassCulture : null,
            ("Convert", "ToString") => IsFormattedType(first?.Type) ? PassCulture : null,
            ("Convert", _) => first?.Type.IsString() == true && IsFormattedType(method.ReturnType) ? PassCulture : null,
            (_, "Parse" or "TryParse" or "ParseExact" or "TryParseExact") => IsFormattedType(type) ? PassCulture : null,
            (_, "ToString") => call.Instance is { } value && IsFormatted(value, format) ? PassCulture : null,
            (_, "ToShortDateString" or "ToLongDateString" or "ToShortTimeString" or "ToLongTimeString") => FormatFirst,
            _ when Takes(call, "IComparer", "Comparison") => null,
            (_, "OrderBy" or "OrderByDescending" or "ThenBy" or "ThenByDescending" or "Order" or "OrderDescending" or "MinBy" or "MaxBy") =>
                ComparesStrings(method.TypeArguments.LastOrDefault()) ? PassComparer : null,
            ("Enumerable", "Min" or "Max") => ComparesStrings(method.ReturnType) ? PassComparer : null,
            ("List" or "ImmutableList" or "ImmutableArray" or "Array" or "MemoryExtensions", "Sort" or "BinarySearch") =>
                ComparesStrings(type.TypeArguments.Concat(method.TypeArguments).FirstOrDefault()) ? PassComparer : null,
            _ => method.IsStatic && type.Name.StartsWith("ImmutableSorted", StringComparison.Ordinal) && CreatesSortedStrings(call)
                ? PassComparer
                : null,
        };
    }

    private static bool Takes(IOperation call, params string[] types) => call.Arguments().Any(argument =>
        types.Contains(argument.Parameter?.Type.Name) && argument.Value.Unconverted().ConstantValue is not { HasValue: true, Value: null });

    // The types of the arguments, also of those in a params array or span.
    private static IEnumerable<ITypeSymbol?> Values(IInvocationOperation call) => call.Arguments
        .SelectMany(argument => argument.Value.Unconverted() switch
        {
            IArrayCreationOperation { Initializer: { } array } => array.ElementValues,
            ICollectionExpressionOperation span => span.Elements,
            IOperation value => [value],
        })
        .Select(value => value.Unconverted().Type);

    // The handlers of other libraries format as they see fit.
    private static bool HasProvider(IInvocationOperation append) =>
        append.AndAncestors().OfType<IInterpolatedStringHandlerCreationOperation>().FirstOrDefault() is not { } handler
        || Takes(handler.HandlerCreation, "IFormatProvider");

    // An integer without a format differs only in its minus sign. Keys such as $"job/{id}" are too common to warn about that.
    private static bool IsFormatted(IOperation value, IOperation? format = null)
    {
        ITypeSymbol? type = value.Unconverted().Type.WithoutNullable();
        string? text = format?.ConstantValue.Value as string;
        return type.IsInteger() ? text is { Length: > 0 } && "CcEeFfNnPp".IndexOf(text[0]) >= 0
            : IsFormattedType(type) && (type.IsFloatingPoint() || text is not ("O" or "o" or "R" or "r" or "s" or "u"));
    }

    // The ToString that the compiler writes for a record takes no culture.
    private static bool PrintsFormatted(IOperation value) => value.Unconverted().Type is { IsRecord: true } type
        && type.GetMembers("ToString").Concat(type.GetMembers("PrintMembers")).All(method => method.IsImplicitlyDeclared)
        && type.GetMembers().OfType<IPropertySymbol>()
            .Any(member => member is { IsStatic: false, DeclaredAccessibility: Accessibility.Public } && IsFormattedType(member.Type));

    private static bool IsFormattedType(ITypeSymbol? type) => type.WithoutNullable() is
    { Name: "Single" or "Double" or "Decimal" or "Half" or "DateTime" or "DateTimeOffset" or "DateOnly" or "TimeOnly" } known
        && known.Namespace() == "System";

    private static bool ComparesStrings(ITypeSymbol? key) =>
        key.IsString() || (key is INamedTypeSymbol { IsTupleType: true } tuple && tuple.TupleElements.Any(part => part.Type.IsString()));

    private static bool CreatesSortedStrings(IOperation creation) =>
        creation.Type is INamedTypeSymbol
        {
            Name: "SortedDictionary" or "SortedSet" or "SortedList" or "ImmutableSortedDictionary" or "ImmutableSortedSet", Arity: > 0,
        } type
        && type.IsIn("System.Collections") && ComparesStrings(type.TypeArguments[0]) && !Takes(creation, "IComparer")
        && creation.Parent is not IInvocationOperation { TargetMethod.Name: "WithComparer" or "WithComparers" };
}
