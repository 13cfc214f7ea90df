namespace RaftActors;

/// <summary>
/// A command with an idempotency key, for a <see cref="StreamClient"/> or a test cluster. The equivalent of
/// <see cref="RaftStream{TCommand, TResult}.ProposeOnceAsync(string, TCommand, TimeSpan?, CancellationToken)"/>.
/// </summary>
/// <param name="Key">Identifies the request within the stream: 1 to 256 bytes in UTF-8.</param>
/// <param name="Command">One of the stream's commands.</param>
public sealed record IdempotentCommand(string Key, object Command);
