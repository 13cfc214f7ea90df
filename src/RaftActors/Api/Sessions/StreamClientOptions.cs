namespace RaftActors;

/// <summary>The options of a <see cref="StreamClient"/>.</summary>
public sealed record StreamClientOptions
{
    /// <summary>The stream.</summary>
    public required StreamId Stream { get; init; }

    /// <summary>
    /// Where its members listen, as many as are known: <c>host:port</c>, or full addresses such as those of Akka.Cluster. The leader is
    /// discovered automatically, even at an address that is not listed.
    /// </summary>
    public required IReadOnlyList<string> Members { get; init; }

    /// <summary>
    /// How long a command or query is tried, less than the stream's <c>session-timeout</c>. A longer time outlasts more elections.
    /// </summary>
    public TimeSpan Timeout { get; init; } = TimeSpan.FromSeconds(10);

    /// <summary>
    /// The maximum number of unanswered commands and queries; more are refused at once (<see cref="Overloaded"/>), so that senders slow
    /// down.
    /// </summary>
    public int MaxOpen { get; init; } = 10_000;
}
