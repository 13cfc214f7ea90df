namespace RaftActors;

/// <summary>A stream whose commands declare their result types (<see cref="ICommand{TResult}"/>). Thread-safe and cheap.</summary>
/// <typeparam name="TCommand">The base type of all commands.</typeparam>
/// <param name="stream">The same stream without declared result types.</param>
public sealed class RaftStream<TCommand>(RaftStream<TCommand, object?> stream) : RaftStream<TCommand, object?>(stream)
    where TCommand : notnull;
