namespace RaftActors.LifeCycle.Tests.Application;

/// <summary>One release of the application.</summary>
/// <param name="HasNewTypes">It runs <see cref="Second.Ledger"/> instead of <see cref="First.Ledger"/>.</param>
/// <param name="Version">Its state machine version.</param>
/// <param name="IsBroken">It throws on every command.</param>
internal sealed record Build(bool HasNewTypes, int Version, bool IsBroken = false)
{
    /// <summary>It charges this much more, also for old entries, as a new runtime might.</summary>
    public int Surcharge { get; init; }

    /// <summary>Gets the number of each command or timer on which a broken build throws.</summary>
    public Action<long>? OnThrow { get; init; }

    /// <summary>Runs at the end of the raise to that version, in a stream that has data.</summary>
    public (int Version, Action<Stalls> Run)? Migration { get; init; }

    /// <summary>It declares one more stream.</summary>
    public bool HasReturns { get; init; }

    /// <summary>The last version in memory, if this build moves the state to disk.</summary>
    public int? MovesAfter { get; init; }

    /// <summary>It has a class on disk in place of the one in memory, and lacks the move.</summary>
    public bool HasWrongClass { get; init; }

    public override string ToString() => $"{(HasNewTypes ? "new" : "old")} types, version {Version}{(IsBroken ? ", broken" : "")}"
        + (MovesAfter is { } last ? $", on disk after version {last}" : "") + (HasWrongClass ? ", on disk without a move" : "");
}
