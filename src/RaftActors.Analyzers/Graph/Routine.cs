using System.Collections.Immutable;

namespace RaftActors.Analyzers.Graph;

internal enum RoutineKind
{
    /// <summary>A method, accessor, operator, constructor or local function, with its lambdas.</summary>
    Method,

    /// <summary>The code that gives a field or property its first value.</summary>
    InitialValue,

    /// <summary>No code. Stands between many callers and many targets, as of a virtual call, so that the graph stays linear.</summary>
    Junction,
}

/// <summary>A node of the <see cref="CallGraph"/>.</summary>
internal sealed class Routine(RoutineKind kind, ISymbol symbol)
{
    public RoutineKind Kind => kind;

    public ISymbol Symbol => symbol;

    public string Name => kind == RoutineKind.InitialValue ? $"the initial value of {symbol.Title()}" : symbol.Title();

    public List<IOperation> Bodies { get; } = [];

    /// <summary>Everything in the bodies, parents first.</summary>
    public List<IOperation> Operations { get; } = [];

    public List<Call> Calls { get; } = [];

    public List<Call> Callers { get; } = [];

    /// <summary>Whether RaftActors passes what it returns to the proposer.</summary>
    public bool IsEntryPoint { get; set; }

    /// <summary>What it changes, itself or through its calls. Set by <see cref="Effects"/>, like the next two.</summary>
    public HashSet<Owner> Changes { get; } = [];

    /// <summary>What would end up different if two of its calls were swapped, such as a list that it adds to.</summary>
    public HashSet<Owner> Appends { get; } = [];

    public bool Rejects { get; set; }

    public ImmutableArray<IParameterSymbol> Parameters => symbol is IMethodSymbol method ? method.Parameters : [];
}

/// <summary>An edge of the <see cref="CallGraph"/>. One that leaves a junction has no site, and passes everything on.</summary>
internal sealed class Call(Routine caller, Routine target, IOperation? site, IOperation? receiver)
{
    public Routine Caller => caller;

    public Routine Target => target;

    public IOperation? Site => site;

    /// <summary>Whether the target's <c>this</c> is the caller's.</summary>
    public bool SharesThis => site is null || target.Symbol is IMethodSymbol { MethodKind: MethodKind.LocalFunction };

    /// <summary>The caller's expression for the target's <c>this</c> or one of its parameters.</summary>
    public IOperation? ExpressionFor(Owner owner) => owner.Kind switch
    {
        OwnerKind.This => receiver,
        OwnerKind.Parameter when owner.Symbol is IParameterSymbol parameter && target.Symbol.Same(parameter.ContainingSymbol) =>
            site?.Arguments().FirstOrDefault(argument => argument.Parameter?.Ordinal == parameter.Ordinal)?.Value,
        _ => null,
    };
}
