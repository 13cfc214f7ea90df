namespace RaftActors.Internal.Scheduling;

/// <summary>Exponential backoff.</summary>
internal static class Backoff
{
    public static TimeSpan Doubled(TimeSpan previous, TimeSpan max) => previous < max / 2 ? previous * 2 : max;
}
