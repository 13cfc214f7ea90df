using RaftActors.Analyzers.Graph;

namespace RaftActors.Analyzers.Checks;

/// <summary>Recognizes values that end up only in <see cref="Sinks"/>, such as the duration of a command. Those may differ.</summary>
internal sealed class Reporting(CallGraph graph)
{
    private readonly Dictionary<object, bool> _known = [];

    public bool IsOnlyReported(IOperation value) => IsOnlyReported(value, 0);

    public bool IsOnlyReported(ISymbol variable) => IsOnlyReported(variable, 0);

    /// <summary>Whether the call does nothing but compute such a value.</summary>
    public bool IsOnlyReported(Call call) =>
        call.Site is { Type.SpecialType: not SpecialType.System_Void } site && !HasEffect(site) && IsOnlyReported(site);

    private bool IsOnlyReported(IOperation value, int depth)
    {
        List<IOperation> way = [];
        bool? answer = null;
        while (answer is null)
        {
            if (_known.TryGetValue(value, out bool known))
            {
                answer = known;
                break;
            }

            way.Add(value);
            (answer, value) = Step(value, depth);
        }

        way.ForEach(step => _known[step] = answer.Value);
        return answer.Value;
    }

    // Either the answer, or the next value that is computed from this one.
    private (bool? Answer, IOperation Next) Step(IOperation value, int depth)
    {
        IOperation? user = value.Parent is IArgumentOperation argument ? argument.Parent : value.Parent;
        if (user is null || Sinks.IsSink(user))
        {
            return (user is not null, value);
        }

        if (value.AssignedLocal() is { } local && user is IVariableInitializerOperation or { Parent: IExpressionStatementOperation })
        {
            return (IsOnlyReported(local, depth + 1), value);
        }

        if (value.Parent is IArgumentOperation { Parameter.Ordinal: int ordinal } && graph.CallsAt(user) is { Count: 1 } calls
            && IsOnlyReported(calls[0].Target, ordinal, depth + 1))
        {
            return (true, value);
        }

        return user switch
        {
            // As in the dictionary of a logging scope.
            IAssignmentOperation { Parent: IObjectOrCollectionInitializerOperation { Parent: IObjectCreationOperation table } }
                when table.Type?.IsIn("System.Collections") == true => (null, table),
            IAssignmentOperation assignment => (Sinks.IsSink(assignment.Target), value),
            IConditionalOperation { Type: null } test => (OnlyReports(test.WhenTrue) && OnlyReports(test.WhenFalse), value),
            IReturnOperation exit when exit.LambdaAround() is { } lambda => (null, lambda),
            IInvocationOperation { Parent: IInterpolatedStringAppendOperation } => (null, user),
            IInvocationOperation { TargetMethod.ReturnsVoid: true } call =>
                (call.Instance?.Type.Is("System.Diagnostics.Stopwatch") == true, value),
            IExpressionStatementOperation or IReturnOperation or IBlockOperation or ILoopOperation or ISwitchOperation
                or ICaseClauseOperation or IThrowOperation or ISymbolInitializerOperation => (false, value),
            _ => (HasEffect(user) ? false : null, user),
        };
    }

    private bool IsOnlyReported(Routine target, int ordinal, int depth)
    {
        if (target.Kind != RoutineKind.Junction)
        {
            return ordinal < target.Parameters.Length && IsOnlyReported(target.Parameters[ordinal], depth);
        }

        if (!_known.TryGetValue((target, ordinal), out bool answer))
        {
            _known[(target, ordinal)] = answer = target.Calls.Any(call => IsOnlyReported(call.Target, ordinal, depth))
                && target.Calls.All(call => IsUnused(call.Target) || IsOnlyReported(call.Target, ordinal, depth));
        }

        return answer;

        // As in an implementation that does nothing.
        bool IsUnused(Routine method) => graph.ReferencesTo(method.Parameters[ordinal]).Count == 0;
    }

    private bool IsOnlyReported(ISymbol variable, int depth)
    {
        if (!_known.TryGetValue(variable, out bool answer) && depth <= Operations.MaxDepth)
        {
            _known[variable] = false;
            List<IOperation> reads = [.. graph.ReferencesTo(variable).Where(reference => reference.IsRead() && !IsUpdate(reference))];
            _known[variable] = answer = reads.Count > 0 && reads.TrueForAll(read => IsOnlyReported(read, depth));
        }

        return answer;

        static bool IsUpdate(IOperation reference) => reference.IsWritten() && reference.Parent?.Parent is IExpressionStatementOperation;
    }

    private bool HasEffect(IOperation operation) =>
        Change.At(operation).Any() || graph.CallsAt(operation).Any(call =>
            call.Target.Rejects
            || call.Target.Changes.Any(owner => owner.Kind != OwnerKind.This || operation is not IObjectCreationOperation));

    private static bool OnlyReports(IOperation? statement) => statement switch
    {
        null => true,
        IBlockOperation block => !block.Operations.IsEmpty && block.Operations.All(OnlyReports),
        IExpressionStatementOperation { Operation: var call } => Sinks.IsSink((call as IConditionalAccessOperation)?.WhenNotNull ?? call),
        _ => false,
    };
}
