using RaftActors.Analyzers.Graph;

namespace RaftActors.Analyzers.Checks;

/// <summary>Finds what makes the outcome of one loop depend on the order of its rounds.</summary>
internal sealed class LoopOrder(IOperation loop, IOperation body, CallGraph graph, Reporting reporting, HashOrder order, int depth)
{
    private readonly List<IOperation> _operations = [.. body.AndDescendants()];
    private ILookup<ISymbol?, IOperation>? _references;
    private bool? _changesSomething;

    private ILookup<ISymbol?, IOperation> References =>
        _references ??= _operations.ToLookup(operation => operation.Variable(), SymbolEqualityComparer.Default);

    private bool ChangesSomething => _changesSomething ??= _operations.Exists(operation =>
        (operation is not ISimpleAssignmentOperation { Value.ConstantValue.HasValue: true, Target: ILocalReferenceOperation }
            && Change.At(operation).Any(change => !change.IsAssignment || !IsTemporary(change.Target)))
        || graph.CallsAt(operation).Any(call => call.Target.Changes.Count > 0 && operation is not IObjectCreationOperation));

    public IOperation? FindUse() => _operations.Select(Check).FirstOrDefault(use => use is not null);

    /// <summary>Whether the expression combines the accumulator with something else in a way that any order gives the same.</summary>
    public static bool Commutes(IOperation? expression, ISymbol? accumulator)
    {
        IOperation[] operands = expression?.Unconverted() switch
        {
            IBinaryOperation binary when Commutes(binary.OperatorKind, binary.Type) => [binary.LeftOperand, binary.RightOperand],
            IInvocationOperation { TargetMethod.Name: "Min" or "Max" } call => [.. call.Arguments.Select(argument => argument.Value)],
            _ => [],
        };
        return operands.Any(operand => accumulator.Same(operand.Unconverted().Variable()))
            && expression!.AndDescendants().Count(operation => accumulator.Same(operation.Variable())) == 1;
    }

    private static bool Commutes(BinaryOperatorKind kind, ITypeSymbol? type) => !type.IsString() && !type.IsFloatingPoint()
        && kind is BinaryOperatorKind.Add or BinaryOperatorKind.Subtract or BinaryOperatorKind.Multiply or BinaryOperatorKind.ExclusiveOr
            or BinaryOperatorKind.And or BinaryOperatorKind.Or or BinaryOperatorKind.ConditionalAnd or BinaryOperatorKind.ConditionalOr;

    private IOperation? Check(IOperation operation)
    {
        switch (operation)
        {
            case IReturnOperation { Kind: OperationKind.YieldReturn }:
                return order.FollowReturn(operation, isTable: false, depth);
            case IReturnOperation exit when loop is ILoopOperation && exit.LambdaAround() == loop.LambdaAround():
                return (exit.ReturnedValue is { } result && UsesItem(result)) || ChangesSomething ? exit : null;
            case IBranchOperation jump when jump.Target.Same((loop as ILoopOperation)?.ExitLabel):
                return ChangesSomething ? jump : null;
            case IAssignmentOperation or IIncrementOrDecrementOperation:
                IOperation target = (operation as IAssignmentOperation)?.Target ?? ((IIncrementOrDecrementOperation)operation).Target;
                return IsShared(target) && target.Variable() is { } variable && !IsIndifferent(operation, variable)
                    && !(variable is ILocalSymbol && reporting.IsOnlyReported(variable)) ? operation : null;
            default:
                IEnumerable<IOperation?> appended = graph.CallsAt(operation)
                    .SelectMany(call =>
                        call.Target.Appends.Select(owner => call.ExpressionFor(owner) ?? (call.SharesThis ? operation : null)))
                    .Append(Change.AppendedBy(operation));
                return appended.Where(list => list is not null && (list == operation || IsShared(list)))
                    .Select(list => order.FollowInto(list!, operation, depth)).FirstOrDefault(use => use is not null);
        }
    }

    private bool IsIndifferent(IOperation assignment, ISymbol variable)
    {
        if (assignment is IIncrementOrDecrementOperation or ICompoundAssignmentOperation)
        {
            // Nothing may look at the running total, and all steps must be of one kind: not hash ^= x; hash *= prime.
            BinaryOperatorKind kind = KindOf(assignment);
            return Commutes(kind, assignment.Type) && References[variable].All(reference => reporting.IsOnlyReported(reference)
                || (reference.IsWritten() && reference.Parent is { Parent: IExpressionStatementOperation } step && KindOf(step) == kind));
        }

        // The last case is a search for the smallest or largest.
        IOperation value = ((IAssignmentOperation)assignment).Value;
        return !UsesItem(value) || Commutes(value, variable)
            || (value.Unconverted() is IInvocationOperation { Type: { } type } && type.IsImmutableCollection() && IsKeyed(value))
            || assignment.AndAncestors().TakeWhile(ancestor => ancestor != loop).OfType<IConditionalOperation>()
                .Any(test => test.Condition.AndDescendants().Any(IsComparison));

        bool IsComparison(IOperation operation) => operation is IBinaryOperation
        {
            OperatorKind: BinaryOperatorKind.LessThan or BinaryOperatorKind.LessThanOrEqual
                or BinaryOperatorKind.GreaterThan or BinaryOperatorKind.GreaterThanOrEqual,
        } && operation.AndDescendants().Any(operand => operand.Variable() is { } best && !IsDeclaredInside(operand)
            && References[best].Any(reference => reference.IsOverwritten()));

        static bool IsKeyed(IOperation update) => update.Unconverted().Member()!.Name == "Remove"
            || update.Type!.Name is not ("ImmutableList" or "ImmutableArray" or "ImmutableQueue" or "ImmutableStack");
    }

    private static BinaryOperatorKind KindOf(IOperation step) => step switch
    {
        IIncrementOrDecrementOperation or ICompoundAssignmentOperation { OperatorKind: BinaryOperatorKind.Subtract } =>
            BinaryOperatorKind.Add,
        ICompoundAssignmentOperation compound => compound.OperatorKind,
        _ => BinaryOperatorKind.None,
    };

    // The same in every round: neither the item, nor looked up by it, nor part of an object that is being created.
    private bool IsShared(IOperation target) =>
        !UsesItem(target)
        && target.Path().Last() is not IInstanceReferenceOperation { ReferenceKind: InstanceReferenceKind.ImplicitReceiver };

    private bool IsTemporary(IOperation target) =>
        target is IDeclarationExpressionOperation or IDiscardOperation || IsDeclaredInside(target)
        || target.Container() is IInstanceReferenceOperation { ReferenceKind: InstanceReferenceKind.ImplicitReceiver };

    private bool UsesItem(IOperation expression) => expression.AndDescendants().Any(IsDeclaredInside);

    private bool IsDeclaredInside(IOperation reference) => reference.Variable() is (ILocalSymbol or IParameterSymbol) and var variable
        && variable.Locations.Any(place => place.SourceTree == loop.Syntax.SyntaxTree && loop.Syntax.Span.Contains(place.SourceSpan));
}
