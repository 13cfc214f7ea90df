namespace RaftActors.Features.Skips;

internal static class SkipLogLines
{
    public static void Skipped(EffectQueue log, LogIndex index) =>
        log.Event(97).Warning("Stream {Stream} node {Node}: entry {Index} is skipped at an operator's request", index);
}
