using System.Collections.Immutable;

namespace RaftActors.Analyzers.Graph;

/// <summary>Questions about operations. None of them recurses, because an expression may be deeper than the stack.</summary>
internal static class Operations
{
    /// <summary>How far values are traced through variables and calls. Beyond it, a check keeps the answer that it has.</summary>
    public const int MaxDepth = 64;

    /// <summary>Parents first. Leaves out what does not run here: local functions, attributes and the operand of nameof.</summary>
    public static IEnumerable<IOperation> AndDescendants(this IOperation root)
    {
        Stack<IOperation> open = new([root]);
        while (open.Count > 0)
        {
            IOperation operation = open.Pop();
            if (operation is not (ILocalFunctionOperation or INameOfOperation or IAttributeOperation))
            {
                yield return operation;
                foreach (IOperation child in operation.ChildOperations.Reverse())
                {
                    open.Push(child);
                }
            }
        }
    }

    public static IEnumerable<IOperation> AndAncestors(this IOperation operation)
    {
        for (IOperation? next = operation; next is not null; next = next.Parent)
        {
            yield return next;
        }
    }

    /// <summary>For <c>a.B[i].C</c>: itself, <c>a.B[i]</c>, <c>a.B</c> and <c>a</c>.</summary>
    public static IEnumerable<IOperation> Path(this IOperation operation)
    {
        for (IOperation? next = operation.Unconverted(); next is not null; next = next.Container()?.Unconverted())
        {
            yield return next;
        }
    }

    /// <summary>The object that has this member or element.</summary>
    public static IOperation? Container(this IOperation operation) => operation switch
    {
        IMemberReferenceOperation member => member.Instance,
        IArrayElementReferenceOperation element => element.ArrayReference,
        IImplicitIndexerReferenceOperation element => element.Instance,
        _ => null,
    };

    public static bool IsElement(this IOperation operation) => operation is
        IArrayElementReferenceOperation or IImplicitIndexerReferenceOperation or IPropertyReferenceOperation { Property.IsIndexer: true };

    /// <summary>Without conversions. For the receiver inside <c>a?.B</c>, this is <c>a</c>.</summary>
    public static IOperation Unconverted(this IOperation operation)
    {
        while (true)
        {
            IOperation? inner = operation switch
            {
                IConversionOperation { OperatorMethod: null } conversion => conversion.Operand,
                IDelegateCreationOperation creation => creation.Target,
                IConditionalAccessInstanceOperation => operation.AndAncestors()
                    .Select(o => o.Parent is IConditionalAccessOperation access && access.WhenNotNull == o ? access.Operation : null)
                    .FirstOrDefault(o => o is not null),
                _ => null,
            };
            if (inner is null)
            {
                return operation;
            }

            operation = inner;
        }
    }

    /// <summary>The first parent that is no conversion.</summary>
    public static IOperation? User(this IOperation operation) =>
        operation.AndAncestors().Skip(1).FirstOrDefault(o => o is not (IConversionOperation or IDelegateCreationOperation));

    /// <summary>The local, parameter, field or property that it declares or names.</summary>
    public static ISymbol? Variable(this IOperation operation) => (operation switch
    {
        ILocalReferenceOperation local => local.Local,
        IParameterReferenceOperation parameter => parameter.Parameter,
        IFieldReferenceOperation field => field.Field,
        IPropertyReferenceOperation { Property.IsIndexer: false } property => property.Property,
        IVariableDeclaratorOperation declarator => declarator.Symbol,
        IDeclarationPatternOperation pattern => pattern.DeclaredSymbol,
        IRecursivePatternOperation pattern => pattern.DeclaredSymbol,
        _ => null,
    })?.OriginalDefinition;

    /// <summary>The method, constructor, field or property that it uses.</summary>
    public static ISymbol? Member(this IOperation operation) => operation switch
    {
        IInvocationOperation call => call.TargetMethod,
        IObjectCreationOperation creation => creation.Constructor,
        IMemberReferenceOperation reference => reference.Member,
        _ => null,
    };

    public static ImmutableArray<IArgumentOperation> Arguments(this IOperation operation) => operation switch
    {
        IInvocationOperation call => call.Arguments,
        IObjectCreationOperation creation => creation.Arguments,
        IPropertyReferenceOperation indexer => indexer.Arguments,
        _ => [],
    };

    /// <summary>What stands before the dot, also for an extension method.</summary>
    public static IOperation? Receiver(this IInvocationOperation call) =>
        call.Instance ?? (call.TargetMethod.IsExtensionMethod ? call.Arguments.FirstOrDefault()?.Value : null);

    public static IAnonymousFunctionOperation? Lambda(this IInvocationOperation call) =>
        call.Arguments.Select(argument => argument.Value.Unconverted()).OfType<IAnonymousFunctionOperation>().FirstOrDefault();

    /// <summary>What a lambda with a single expression returns.</summary>
    public static IOperation? Result(this IAnonymousFunctionOperation lambda) =>
        (lambda.Body.Operations.FirstOrDefault() as IReturnOperation)?.ReturnedValue?.Unconverted();

    /// <summary>The lambda that a return statement leaves; null if it leaves a method.</summary>
    public static IAnonymousFunctionOperation? LambdaAround(this IOperation operation) =>
        operation.AndAncestors().FirstOrDefault(o => o is IAnonymousFunctionOperation or ILocalFunctionOperation)
            as IAnonymousFunctionOperation;

    /// <summary>Whether it gets a value without being read.</summary>
    public static bool IsOverwritten(this IOperation operation)
    {
        while (operation.Parent is ITupleOperation or IDeclarationExpressionOperation)
        {
            operation = operation.Parent;
        }

        return operation.Parent is ISimpleAssignmentOperation or IDeconstructionAssignmentOperation
            ? ((IAssignmentOperation)operation.Parent).Target == operation
            : operation.Parent is IArgumentOperation { Parameter.RefKind: RefKind.Out };
    }

    public static bool IsWritten(this IOperation operation) => operation.IsOverwritten()
        || operation.Parent is IIncrementOrDecrementOperation || (operation.Parent as IAssignmentOperation)?.Target == operation;

    /// <summary>Whether it is a reference whose value is used, and not a declaration or only the target of an assignment.</summary>
    public static bool IsRead(this IOperation operation) =>
        operation is ILocalReferenceOperation or IParameterReferenceOperation or IMemberReferenceOperation && !operation.IsOverwritten();

    /// <summary>The local that gets this value.</summary>
    public static ILocalSymbol? AssignedLocal(this IOperation value) => value.Parent switch
    {
        IVariableInitializerOperation { Parent: IVariableDeclaratorOperation declarator } => declarator.Symbol,
        IAssignmentOperation { Target: ILocalReferenceOperation local } assignment when assignment.Value == value => local.Local,
        _ => null,
    };

    public static int Line(this IOperation operation) => operation.Syntax.GetLocation().GetLineSpan().StartLinePosition.Line + 1;

    /// <summary>Its source for a message: quoted, on one line and short.</summary>
    public static string Quote(this IOperation operation)
    {
        const int MaxLength = 50;
        string text = string.Join(" ", operation.Syntax.ToString().Split((char[]?)null, StringSplitOptions.RemoveEmptyEntries));
        return text.Length <= MaxLength ? $"'{text}'" : $"'{text.Substring(0, MaxLength)}...'";
    }

    /// <summary>Its line for a message, with the file if that is not the one of the warning.</summary>
    public static string Place(this IOperation operation, IOperation warning) => operation.Syntax.SyntaxTree == warning.Syntax.SyntaxTree
        ? $"line {operation.Line()}"
        : $"line {operation.Line()} of {operation.Syntax.SyntaxTree.FilePath.Split('/', '\\').Last()}";
}
