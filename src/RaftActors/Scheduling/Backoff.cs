namespace RaftActors.Internal.Scheduling;

/// <summary>Pauses between attempts.</summary>
internal static class Backoff
{
    public static TimeSpan Doubled(TimeSpan previous, TimeSpan max) => previous < max / 2 ? previous * 2 : max;

    /// <summary>The pause after an expensive attempt, such as a copy of the state. Retries then take under a tenth of the time.</summary>
    public static TimeSpan AfterAttempt(TimeSpan took, TimeSpan min) => min + (took * 10);
}
