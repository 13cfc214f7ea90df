namespace RaftActors.Coordination.Holder;

/// <summary>One attempt to get a lock, and the hold that follows. Only its <see cref="HolderSession"/> changes it.</summary>
/// <param name="name">The lock.</param>
/// <param name="wait">How long to ask again while somebody else holds it; null for no limit.</param>
/// <param name="timeout">How long to try to reach the voters; null for no limit.</param>
internal sealed class Claim(string name, TimeSpan? wait, TimeSpan? timeout)
{
    public string Name => name;

    /// <summary>True when granted, false when refused or withdrawn. It may fail, and is never cancelled.</summary>
    public TaskCompletionSource<bool> Outcome { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

    public Action<Exception>? OnLost { get; set; }

    /// <summary>Whether <see cref="OnLost"/> is called again each second until the claim is released.</summary>
    public bool RepeatsLoss { get; init; }

    public ClaimState State { get; set; }

    public long Token { get; set; }

    public TimeSpan WaitUntil { get; private set; }

    public TimeSpan Deadline { get; private set; }

    public TimeSpan NextTry { get; set; }

    public TimeSpan Backoff { get; set; }

    /// <summary>It was sent and not refused, so the voters may have granted it.</summary>
    public bool MayBeGranted { get; set; }

    public void Begin(TimeSpan now) =>
        (NextTry, WaitUntil, Deadline) = (now, now + wait ?? TimeSpan.MaxValue, now + timeout ?? TimeSpan.MaxValue);
}

internal enum ClaimState
{
    Waiting,
    Held,

    /// <summary>Its holder was told to stop because the node shuts down, and has not released it yet.</summary>
    Revoked,
    Ended,
}
