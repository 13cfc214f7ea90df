namespace RaftActors.Coordination.Holder;

/// <summary>The durations of a holder.</summary>
/// <param name="Timeout">How long after they applied a renewal the voters keep the session.</param>
/// <param name="RenewEvery">The time between renewals.</param>
internal sealed record LeaseTimings(TimeSpan Timeout, TimeSpan RenewEvery)
{
    /// <summary>How long after it sent a renewal the holder relies on it. The rest covers clock drift and stopping the work.</summary>
    public TimeSpan Validity => Timeout * 0.8;

    /// <summary>How long holders have to stop after they were told of a loss.</summary>
    public TimeSpan Margin => Timeout - Validity;

    /// <summary>How long the stream's client tries one request.</summary>
    public TimeSpan Attempt => Timeout / 4;

    /// <summary>A later answer is discarded, so a lock is never granted with less than half of its validity left.</summary>
    public TimeSpan AnswerLimit => Validity / 2;
}
