namespace RaftActors;

/// <summary>A command that declares its result type, so that callers need no type argument and no cast.</summary>
/// <typeparam name="TResult">What the state machine returns for this command.</typeparam>
public interface ICommand<TResult>;
