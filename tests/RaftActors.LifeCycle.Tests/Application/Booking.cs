namespace RaftActors.LifeCycle.Tests.Application;

/// <summary>What one member's state machine has seen of one command, and what it has done.</summary>
internal sealed record Booking(long Number, int Place, EntryId Id, int Version, DateTimeOffset Now)
{
    /// <summary>The key of the timers that replace each other.</summary>
    public const string SharedTimer = "shared";

    /// <summary>The timer that it has set, whose command has the negative number.</summary>
    public (string Key, DateTimeOffset Due)? Timer { get; init; }

    public bool CancelsSharedTimer { get; init; }

    /// <summary>The time and the random number that a state on disk has got from SQL.</summary>
    public string? Drawn { get; init; }
}
