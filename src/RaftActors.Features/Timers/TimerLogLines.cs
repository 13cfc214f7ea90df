namespace RaftActors.Features.Timers;

internal static class TimerLogLines
{
    public static void Withheld(EffectQueue log, string reason) => log.Event(741).Warning("Stream {Stream} node {Node}: {Reason}", reason);
}
