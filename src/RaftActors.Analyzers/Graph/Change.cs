namespace RaftActors.Analyzers.Graph;

/// <summary>What one operation changes by itself, without the application's methods that it calls.</summary>
/// <param name="Target">The variable that is assigned, or the collection that is changed.</param>
/// <param name="IsAssignment">Which of the two it is.</param>
internal readonly record struct Change(IOperation Target, bool IsAssignment)
{
    private static readonly HashSet<string> Mutators =
    [
        "Add", "AddAfter", "AddBefore", "AddFirst", "AddLast", "AddOrUpdate", "AddRange", "Clear", "Dequeue", "DequeueEnqueue", "Enqueue",
        "EnqueueDequeue", "EnqueueRange", "ExceptWith", "Fill", "GetOrAdd", "Insert", "InsertRange", "IntersectWith", "Pop", "Push",
        "Remove", "RemoveAll", "RemoveAt", "RemoveFirst", "RemoveLast", "RemoveRange", "RemoveWhere", "Set", "SetAll", "Sort",
        "SymmetricExceptWith", "TryAdd", "TryDequeue", "TryPop", "TryRemove", "TryTake", "TryUpdate", "UnionWith",
    ];

    public static IEnumerable<Change> At(IOperation operation) => operation switch
    {
        IDeconstructionAssignmentOperation assignment =>
            assignment.Target.AndDescendants().Where(o => o is not ITupleOperation && o.IsOverwritten()).Select(o => new Change(o, true)),

        // Not ??=, which creates on demand what is treated as having been there.
        ISimpleAssignmentOperation { IsRef: false } or ICompoundAssignmentOperation =>
            [new(((IAssignmentOperation)operation).Target, true)],
        IIncrementOrDecrementOperation step => [new(step.Target, true)],
        IInvocationOperation call => call.Arguments
            .Where(argument => argument.Parameter?.RefKind is RefKind.Ref or RefKind.Out && call.TargetMethod.Name != "Read")
            .Select(argument => new Change(argument.Value, true))
            .Concat(MutatedBy(call) is { } collection ? [new Change(collection, false)] : []),
        _ => [],
    };

    /// <summary>What it adds to, such that the order of two additions shows: a list, a text, timers, or a counter.</summary>
    public static IOperation? AppendedBy(IOperation operation)
    {
        if (operation is IIncrementOrDecrementOperation { Parent: not IExpressionStatementOperation } counter)
        {
            return counter.Target;
        }

        if (operation is not IInvocationOperation call || call.Receiver()?.Unconverted() is not { Type: { } type } receiver
            || Sinks.IsSink(call))
        {
            return null;
        }

        string name = call.TargetMethod.Name;
        bool appends = type.Is("RaftActors.IApplyContext") ? name != "Cancel"
            : !call.TargetMethod.IsFramework() ? false
            : MutatedBy(call) is not null
                ? name is "Add" or "AddFirst" or "AddLast" or "AddRange" or "Enqueue" or "Insert" or "Push" or "Dequeue" or "Pop"
                    && (type.Is("System.Collections.Generic.IList") || type.Name is "Queue" or "Stack" or "LinkedList" or "ConcurrentQueue")
            : !call.TargetMethod.IsIn("System.Linq")
                && (name.StartsWith("Append", StringComparison.Ordinal) || name.StartsWith("Write", StringComparison.Ordinal));
        return appends ? receiver : null;
    }

    private static IOperation? MutatedBy(IInvocationOperation call)
    {
        IMethodSymbol method = call.TargetMethod;
        if (!(Mutators.Contains(method.Name) || method is { Name: "Reverse", ReturnsVoid: true }) || !method.IsIn("System"))
        {
            return null;
        }

        IOperation? target = (call.Receiver() ?? call.Arguments.FirstOrDefault()?.Value)?.Unconverted();
        return target?.Type is { } type && !type.IsString() && !type.IsImmutableCollection()
            && (type.Is("System.Collections.IEnumerable") || type.Name is "PriorityQueue" or "Span" or "AlternateLookup")
                ? target
                : null;
    }
}
