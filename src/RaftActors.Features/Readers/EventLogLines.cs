namespace RaftActors.Features.Readers;

internal static class EventLogLines
{
    public static void ReaderLeftBehind(EffectQueue log, string reader, long position, long limit) => log.Event(820).Warning(
        "Stream {Stream} node {Node}: the events after index {Index} are no longer kept for reader '{Reader}', because they exceed "
        + "{Limit} MiB. The limit follows from snapshot-reserved-for-readers",
        position, reader, limit >> 20);
}
