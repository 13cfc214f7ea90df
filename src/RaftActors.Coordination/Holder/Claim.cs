namespace RaftActors.Coordination.Holder;

/// <summary>One attempt to get a lock, and the hold that follows. Only its <see cref="HolderSession"/> changes it.</summary>
/// <param name="name">The lock.</param>
/// <param name="wait">How long to ask again while somebody else holds it; null to wait in its queue without a limit.</param>
/// <param name="timeout">How long to try to reach the voters; null for no limit.</param>
internal sealed class Claim(string name, TimeSpan? wait, TimeSpan? timeout)
{
    public string Name => name;

    /// <inheritdoc cref="Table.LockTerms.Scope"/>
    public string Scope { get; init; } = "";

    public bool WaitsInQueue => wait is null;

    /// <summary>True when granted, false when refused or withdrawn. It may fail, and is never cancelled.</summary>
    public TaskCompletionSource<bool> Outcome { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

    public Action<Exception>? OnLost { get; set; }

    /// <summary>Whether <see cref="OnLost"/> is called again each second until the claim is released.</summary>
    public bool RepeatsLoss { get; init; }

    /// <summary>Asked whenever the timeout is over: whether to try for as long again.</summary>
    public Func<bool>? IsStillWanted { get; init; }

    /// <summary>Asked before each attempt. While it is false, the voters are not asked.</summary>
    public Func<bool>? IsAllowed { get; init; }

    public ClaimState State { get; set; }

    public long Token { get; set; }

    public TimeSpan WaitUntil { get; private set; }

    public TimeSpan Deadline { get; private set; }

    public TimeSpan NextTry { get; set; }

    public TimeSpan Backoff { get; set; }

    /// <summary>It was sent and not refused, so the voters may have granted it.</summary>
    public bool MayBeGranted { get; set; }

    /// <summary>Its number among the <see cref="Tickets"/>; 0 if it does not wait in the queue.</summary>
    public long Ticket { get; set; }

    /// <summary>Its ticket was sent, so it may be in the queue.</summary>
    public bool MayBeQueued { get; set; }

    /// <summary>The voters have confirmed its place in the queue, so it waits for its turn instead of asking again.</summary>
    public bool IsQueued { get; set; }

    public bool HasTurn { get; set; }

    public bool IsDue(TimeSpan now) => HasTurn || (IsQueued ? MayBeGranted : now >= NextTry);

    public void Begin(TimeSpan now) =>
        (NextTry, WaitUntil, Deadline) = (now, now + wait ?? TimeSpan.MaxValue, now + timeout ?? TimeSpan.MaxValue);

    public void ExtendIfWanted(TimeSpan now)
    {
        if (now >= Deadline && IsStillWanted?.Invoke() == true)
        {
            Deadline = now + timeout ?? TimeSpan.MaxValue;
        }
    }
}

internal enum ClaimState
{
    Waiting,
    Held,

    /// <summary>Its holder was told to stop because the node shuts down, and has not released it yet.</summary>
    Revoked,
    Ended,
}
