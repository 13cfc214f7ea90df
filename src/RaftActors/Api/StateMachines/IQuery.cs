namespace RaftActors;

/// <summary>A query that declares its answer type, so that callers need no type argument and no cast.</summary>
/// <typeparam name="TAnswer">What the state machine returns for this query.</typeparam>
public interface IQuery<TAnswer>;
