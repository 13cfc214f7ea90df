namespace RaftActors.Features.Versions;

internal static class VersionLogLines
{
    public static void Raised(EffectQueue log, int version, LogIndex index) =>
        log.Event(95).Info(
            "Stream {Stream} node {Node}: state machine version {Version} is effective from entry {Index} on", version, index);

    public static void Finalizing(EffectQueue log, long number) =>
        log.Event(731).Info(
            "Stream {Stream} node {Node} finalizes deployment {Number}: the previous build can no longer take over", number);
}
