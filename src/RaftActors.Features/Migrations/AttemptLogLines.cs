namespace RaftActors.Features.Migrations;

internal static class AttemptLogLines
{
    public static void Begun(EffectQueue log, int version) =>
        log.Event(735).Info("Stream {Stream} node {Node} migrates to state machine version {Version}. Writes wait for that", version);

    public static void CalledOff(EffectQueue log, int version, string reason) =>
        log.Event(736).Warning(
            "Stream {Stream} node {Node} calls off the migration to version {Version}, and tries again later: {Reason}", version, reason);
}
