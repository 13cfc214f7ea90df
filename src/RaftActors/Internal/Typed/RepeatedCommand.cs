namespace RaftActors.Internal.Typed;

/// <summary>What sessions and stream clients both go by when a command goes out several times with one serial.</summary>
internal static class RepeatedCommand
{
    /// <summary>
    /// Twice the patience when an attempt has used most of it: a slow disk is not made faster by asking again. Quick refusals do not count:
    /// they would double it without bound, and the next attempt could wait for a dead leader until the time is up.
    /// </summary>
    public static TimeSpan NextPatience(TimeSpan patience, TimeSpan attemptTook) => attemptTook > patience / 2 ? patience * 2 : patience;

    /// <summary>A refusal concerns the last attempt alone, unless the session says that the command was applied.</summary>
    /// <param name="refused">The answer to the last attempt.</param>
    /// <param name="mayBeApplied">An earlier attempt has ended without a certain answer.</param>
    public static ProposalAnswer Refused(ProposalRefused refused, bool mayBeApplied) =>
        refused.Code is RefusalCode.SessionResultForgotten || !mayBeApplied
            ? refused
            : new OutcomeUnknown($"an earlier attempt may have been applied; the last was refused: {refused.Reason}");
}
