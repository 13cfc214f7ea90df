using RaftActors.Analyzers.Graph;

namespace RaftActors.Analyzers.Checks;

/// <summary>Walks one routine in the order of execution, and finds changes of the state that a rejection can follow.</summary>
internal sealed class LateRejections(Routine routine, CallGraph graph, Owners owners, Effects effects)
{
    // Nobody writes code that is nested more deeply, and the stack has room for this.
    private const int MaxNesting = 200;

    private readonly List<Finding> _findings = [];
    private readonly Dictionary<ISymbol, Flow> _jumps = new(SymbolEqualityComparer.Default);
    private readonly Dictionary<IOperation, IOperation> _tested = [];
    private Flow _flow;
    private IOperation? _lastRejection;
    private int _exits;
    private int _nesting;

    public static List<Finding> Check(Routine routine, CallGraph graph, Owners owners, Effects effects)
    {
        LateRejections walk = new(routine, graph, owners, effects);
        if (routine.Rejects)
        {
            walk.Visit(routine.Bodies);
        }

        return walk._findings;
    }

    private void Visit(IEnumerable<IOperation> operations)
    {
        foreach (IOperation operation in operations)
        {
            Visit(operation);
        }
    }

    private void Visit(IOperation? operation)
    {
        if (operation is null or ILocalFunctionOperation or INameOfOperation || _nesting == MaxNesting)
        {
            return;
        }

        int exits = _exits;
        _nesting++;
        Walk(operation);
        _nesting--;

        // If a branch has left early, it may be the one on which the call changed something.
        if (_tested.TryGetValue(operation, out IOperation? call) && (exits == _exits || operation is ILoopOperation))
        {
            _flow = _flow with { Change = _flow.Change ?? call };
        }
    }

    private void Walk(IOperation operation)
    {
        switch (operation)
        {
            case IConditionalOperation choice:
                Visit(choice.Condition);
                OneOf([choice.WhenTrue, choice.WhenFalse]);
                break;
            case ICoalesceOperation or ICoalesceAssignmentOperation or IConditionalAccessOperation
                or IBinaryOperation { OperatorKind: BinaryOperatorKind.ConditionalAnd or BinaryOperatorKind.ConditionalOr }:
                Visit(operation.ChildOperations.First());
                OneOf([operation.ChildOperations.Last(), null]);
                break;
            case ISwitchExpressionOperation choice:
                Visit(choice.Value);
                OneOf([.. choice.Arms]);
                break;
            case ISwitchOperation choice:
                Visit(choice.Value);
                OneOf([.. choice.Cases, null]);
                Arrive(choice.ExitLabel);
                break;
            case ILoopOperation loop:
                IOperation? once = (loop as IForEachLoopOperation)?.Collection;
                Visit(once);
                Repeat(loop.ChildOperations.Where(child => child != once), loop.ContinueLabel, repeats: true);
                Arrive(loop.ExitLabel);
                break;
            case IAnonymousFunctionOperation lambda:
                bool repeats = lambda.User()?.Parent?.Member() is { } method && (method.IsIn("System.Linq") || method.Name == "ForEach");
                Repeat([lambda.Body], lambda.Symbol, repeats);
                break;
            case ITryOperation attempt:
                // A handler usually translates the failure of the statement that would have made the change.
                OneOf([attempt.Body, .. attempt.Catches]);
                Visit(attempt.Finally);
                break;
            case IBranchOperation jump:
                Leave(jump.Target);
                break;
            case IReturnOperation { Kind: not OperationKind.YieldReturn } exit:
                Visit(exit.ReturnedValue);
                Leave(exit.LambdaAround()?.Symbol);
                break;
            default:
                Visit(operation.ChildOperations);
                Perform(operation);
                break;
        }
    }

    private void Perform(IOperation operation)
    {
        if (!_flow.IsOver && effects.Rejects(operation))
        {
            _lastRejection = operation;
            Report(operation, "");
        }

        if (operation is IThrowOperation)
        {
            _flow = Flow.Over;
        }
        else if (ChangesState(operation))
        {
            if (TestOf(operation) is { } test)
            {
                _tested[test] = operation;
            }
            else
            {
                _flow = _flow with { Change = Undoes(operation) ? null : _flow.Change ?? operation };
            }
        }
    }

    private bool ChangesState(IOperation operation) => Change.At(operation).Select(owners.Of)
        .Concat(graph.CallsAt(operation).SelectMany(call => call.Target.Changes.Select(owner => owners.InCaller(call, owner))))
        .Any(owner => owners.IsState(routine, owner));

    // As in: _total += n; if (_total > Limit) { _total -= n; throw ... }
    private bool Undoes(IOperation change) =>
        _flow.Change is { } first && change.Parent?.Parent is IBlockOperation block && block != first.Parent?.Parent
        && block.Operations.Last() is IThrowOperation
        && Change.At(change).Any(later =>
            Change.At(first).Any(earlier => earlier.Target.Syntax.IsEquivalentTo(later.Target.Syntax, false)));

    // A call that says whether it succeeded, as in if (!_seats.Add(seat)) throw ..., has changed nothing on the path that rejects.
    private IOperation? TestOf(IOperation call)
    {
        if (call is not IInvocationOperation { TargetMethod: { ReturnsVoid: false } method })
        {
            return null;
        }

        return call.AndAncestors().TakeWhile(o => o == call || o is IConversionOperation).Last().AssignedLocal() is { } local
            ? graph.ReferencesTo(local).Select(Climb).LastOrDefault(test => test is not null)
            : Climb(call);

        IOperation? Climb(IOperation value)
        {
            while (value.Parent is IConversionOperation or IUnaryOperation or IIsPatternOperation or IIsTypeOperation
                or IPropertyReferenceOperation { Type.SpecialType: SpecialType.System_Boolean }
                || (value.Parent is IBinaryOperation binary && (!graph.IsOwn(method) || IsLogical(binary))))
            {
                value = value.Parent;
            }

            // As in Require(_seats.Add(seat), "Taken.").
            if (value.Parent is IArgumentOperation { Parameter.Type.SpecialType: SpecialType.System_Boolean } condition)
            {
                return condition.Parent;
            }

            return value.Parent is IConditionalOperation or ICoalesceOperation or ISwitchOperation or ISwitchExpressionOperation
                or IWhileLoopOperation ? value.Parent : null;
        }

        static bool IsLogical(IBinaryOperation binary) => binary.OperatorKind is BinaryOperatorKind.ConditionalAnd
            or BinaryOperatorKind.ConditionalOr or BinaryOperatorKind.Equals or BinaryOperatorKind.NotEquals;
    }

    private void OneOf(IOperation?[] branches)
    {
        Flow before = _flow, after = Flow.Over;
        foreach (IOperation? branch in branches)
        {
            _flow = before;
            Visit(branch);
            after = after.Or(_flow);
        }

        _flow = after;
    }

    // One pass is enough: what the end of the body has changed comes before every rejection of the next round.
    private void Repeat(IEnumerable<IOperation> body, ISymbol end, bool repeats)
    {
        (Flow before, IOperation? rejection) = (_flow, _lastRejection);
        Visit(body);
        Arrive(end);
        if (repeats && _lastRejection != rejection && !_flow.IsOver)
        {
            Report(_lastRejection!, " for a later item");
        }

        _flow = before.Or(_flow);
    }

    private void Leave(ISymbol? target)
    {
        if (target is not null)
        {
            _jumps[target] = _jumps.TryGetValue(target, out Flow other) ? other.Or(_flow) : _flow;
        }

        _flow = Flow.Over;
        _exits++;
    }

    private void Arrive(ISymbol target) => _flow = _jumps.TryGetValue(target, out Flow jump) ? _flow.Or(jump) : _flow;

    private void Report(IOperation rejection, string when)
    {
        if (_flow.Change is { } change)
        {
            string what = $"{change.Quote()} changes the state, and {rejection.Place(change)} may then reject the command{when}";
            _findings.Add(new Finding(Rule.LateRejection, change, what));
        }
    }

    /// <param name="IsOver">No path leads here.</param>
    /// <param name="Change">The first change on one of the paths that do.</param>
    private readonly record struct Flow(bool IsOver, IOperation? Change)
    {
        public static Flow Over => new(true, null);

        public Flow Or(Flow other) => IsOver || (!other.IsOver && Change is null) ? other : this;
    }
}
