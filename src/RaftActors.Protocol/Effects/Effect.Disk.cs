namespace RaftActors.Protocol;

public abstract partial record Effect
{
    /// <summary>
    /// A leader's own write has taken a quarter of a heartbeat interval or more. The shell judges the disk by the samples of all streams
    /// that share it, and answers with <see cref="RaftInput.DiskSpeedChanged"/>.
    /// </summary>
    /// <param name="Took">How long it took.</param>
    /// <param name="Limit">From this time on, it was clearly slower than the other voters.</param>
    /// <param name="IsStalled">It has not ended, and the leader is transferring leadership.</param>
    public sealed record SlowWrite(TimeSpan Took, TimeSpan Limit, bool IsStalled) : Effect;
}
