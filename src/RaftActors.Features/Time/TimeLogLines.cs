namespace RaftActors.Features.Time;

internal static class TimeLogLines
{
    public static void ClockDiffers(EffectQueue log, NodeId member, TimeSpan ahead) =>
        log.Event(600).Warning(
            "Stream {Stream} node {Node}: the clock of member {Member} is {Seconds} s {Direction} the date that a majority has reached, "
            + "and is ignored. Check the time synchronization of the nodes",
            member, (long)ahead.Duration().TotalSeconds, ahead > TimeSpan.Zero ? "ahead of" : "behind");

    public static void TimeIsAhead(EffectQueue log, TimeSpan ahead) =>
        log.Event(601).Warning(
            "Stream {Stream} node {Node}: the replicated time is {Seconds} s ahead of the voters' clocks. It never goes back, and "
            + "continues at the normal rate",
            (long)ahead.TotalSeconds);
}
