namespace RaftActors.Features.Deployments;

internal static class DeploymentLogLines
{
    public static void Held(EffectQueue log, string reason) =>
        log.Event(730).Info("All nodes serve with the new build, and it can still be rolled back: {Reason}", reason);
}
