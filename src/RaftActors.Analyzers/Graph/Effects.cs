namespace RaftActors.Analyzers.Graph;

/// <summary>Finds what each routine changes and whether it may reject the command, from the callees up to the callers.</summary>
internal sealed class Effects
{
    private const string Rejection = "RaftActors.CommandRejectedException";

    private readonly CallGraph _graph;

    public Effects(CallGraph graph, Owners owners)
    {
        _graph = graph;
        foreach (Routine routine in graph.Routines)
        {
            foreach (IOperation operation in routine.Operations)
            {
                routine.Changes.UnionWith(Change.At(operation).Select(owners.Of).Where(IsPassed));
                routine.Rejects |= RejectsItself(operation) && !IsCaught(operation);

                // An item that is looked up first, as in _jobs[id].History, is usually another one in each call.
                if (Change.AppendedBy(operation) is { } target && !target.Path().Any(o => o.IsElement() || o is ILocalReferenceOperation)
                    && owners.Of(new Change(target, operation is IIncrementOrDecrementOperation)) is var owner && IsPassed(owner))
                {
                    routine.Appends.Add(owner);
                }
            }
        }

        // The sets only grow, up to the number of parameters, so this also ends for recursive methods.
        Queue<Routine> open = new(graph.Routines);
        HashSet<Routine> waiting = [.. graph.Routines];
        while (open.Count > 0)
        {
            Routine target = open.Dequeue();
            waiting.Remove(target);
            foreach (Call call in target.Kind == RoutineKind.InitialValue ? [] : target.Callers)
            {
                Routine caller = call.Caller;
                (int, int, bool) before = (caller.Changes.Count, caller.Appends.Count, caller.Rejects);
                caller.Changes.UnionWith([.. target.Changes.Select(owner => owners.InCaller(call, owner)).Where(IsPassed)]);
                caller.Appends.UnionWith([.. target.Appends.Select(owner => owners.InCaller(call, owner)).Where(IsPassed)]);
                caller.Rejects |= target.Rejects && (call.Site is null || !IsCaught(call.Site));
                if (before != (caller.Changes.Count, caller.Appends.Count, caller.Rejects) && waiting.Add(caller))
                {
                    open.Enqueue(caller);
                }
            }
        }
    }

    /// <summary>Whether a rejection may leave its routine from this operation.</summary>
    public bool Rejects(IOperation operation) =>
        (RejectsItself(operation) || _graph.CallsAt(operation).Any(call => call.Target.Rejects)) && !IsCaught(operation);

    private static bool IsPassed(Owner owner) => owner.Kind is OwnerKind.This or OwnerKind.Parameter;

    private static bool RejectsItself(IOperation operation) => operation switch
    {
        IThrowOperation { Exception: { } exception } => exception.Unconverted().Type.Is(Rejection),
        IInvocationOperation { TargetMethod: { Name: "Schedule" } method } => method.ContainingType.Is("RaftActors.IApplyContext"),
        _ => false,
    };

    private static bool IsCaught(IOperation operation) => operation.AndAncestors().Any(body =>
        body.Parent is ITryOperation attempt && attempt.Body == body && attempt.Catches.Any(handler =>
            handler.ExceptionType.FullName() is Rejection or "RaftActors.RaftActorsException" or "System.Exception" or "System.Object"
            && handler.Handler.Operations.LastOrDefault() is not IThrowOperation { Exception: null }));
}
