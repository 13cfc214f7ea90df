namespace RaftActors.Features.Jobs;

internal static class JobLogLines
{
    public static void Resigns(EffectQueue log, string job, NodeId holder) => log.Event(633).Warning(
        "Stream {Stream} node {Node}: {Job} has not ended properly on node {Peer}. This leader ends its term, so that the run can write "
        + "nothing more and another can begin.",
        job, holder);

    public static void Moves(EffectQueue log, string job, NodeId holder) => log.Event(634).Info(
        "Stream {Stream} node {Node}: {Job} has ended on node {Peer}. This leader ends its term, so that the next run gets a higher one.",
        job, holder);
}
