namespace RaftActors.Hosting.Tests.Contract;

/// <summary>One way to propose and query.</summary>
/// <param name="Stream">The stream that it reaches.</param>
/// <param name="Propose">Proposes.</param>
/// <param name="Query">Queries.</param>
internal sealed record Caller(string Stream, Func<Write, CancellationToken, Task<int>> Propose, Func<object, Task<object>> Query)
{
    /// <summary>Its queries may go to any replica.</summary>
    public bool IsRouted { get; init; }

    /// <summary>It is an actor, whose messages must be immutable, and which cannot answer once it has stopped.</summary>
    public bool IsActor { get; init; }

    public async Task<long[]> ReadAsync() => (long[])await Query(new ReadAll());
}
