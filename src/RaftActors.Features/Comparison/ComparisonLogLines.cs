namespace RaftActors.Features.Comparison;

internal static class ComparisonLogLines
{
    public static void Disputed(EffectQueue log, string reason) =>
        log.Event(99).Error("Stream {Stream} node {Node} may have diverged: {Reason}", reason);

    public static void BasesDiffer(EffectQueue log, LogIndex index, string hashes) =>
        log.Event(100).Info(
            "Stream {Stream} node {Node}: members that hash their states in different ways have different hashes at index {Index} "
            + "({Hashes}). They are compared when the deployment is complete",
            index, hashes);

    public static void NotHashed(EffectQueue log, Exception cause) =>
        log.Event(101).Warning(
            "Stream {Stream} node {Node}: the state cannot be hashed, so it is not compared with the other members: {Reason}",
            cause.Message);

    public static void VerdictNotWritten(EffectQueue log, string reason) =>
        log.Event(711).Warning(
            "Stream {Stream} node {Node} cannot record whether it has diverged, or its checkpoint, and will try again. "
            + "Check the snapshot store: {Reason}",
            reason);
}
