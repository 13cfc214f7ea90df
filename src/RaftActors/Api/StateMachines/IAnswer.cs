namespace RaftActors;

/// <summary>The part of an <see cref="IStateMachine{TCommand}"/> that answers one type of query.</summary>
/// <typeparam name="TQuery">The query, or a base type of several.</typeparam>
/// <typeparam name="TAnswer">The answer type that the query declares.</typeparam>
public interface IAnswer<TQuery, TAnswer>
    where TQuery : IQuery<TAnswer>
{
    /// <summary>Answers a query without changing the state. The caller gets a copy, so the answer may be part of the state.</summary>
    /// <param name="query">The query.</param>
    TAnswer Answer(TQuery query);
}
