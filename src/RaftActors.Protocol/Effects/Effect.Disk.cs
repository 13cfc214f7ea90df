namespace RaftActors.Protocol;

internal abstract partial record Effect
{
    /// <summary>
    /// Reports that a leader's own journal write has taken a quarter of a heartbeat interval or more. The runtime judges the disk by the
    /// reports of all streams that share it, and answers with <see cref="RaftInput.DiskSpeedChanged"/>.
    /// </summary>
    /// <param name="Took">How long the write has taken.</param>
    /// <param name="Limit">The duration from which the write counts as clearly slower than those of the other voters.</param>
    /// <param name="IsStalled">True if the write has still not ended, and the leader is transferring leadership because of it.</param>
    public sealed record SlowWrite(TimeSpan Took, TimeSpan Limit, bool IsStalled) : Effect;
}
