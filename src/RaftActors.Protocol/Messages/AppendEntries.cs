namespace RaftActors.Protocol;

/// <summary>
/// Replicates entries, carries the commit index and, without batches, is the leader's heartbeat (Raft paper section 5.3).
/// </summary>
/// <param name="Term">The leader's term.</param>
/// <param name="Token">
/// The sequence number of the leader's messages in this term, from 1. A message that goes to several peers keeps one number. The reply
/// repeats it, so a reply to a message sent after a read arrived proves that the leader still led then (read index, thesis section 6.4).
/// </param>
/// <param name="Previous">The entry before the first batch.</param>
/// <param name="Commit">The leader's commit index.</param>
/// <param name="Batches">Consecutive batches after <paramref name="Previous"/>; empty in a heartbeat or a probe.</param>
public sealed record AppendEntries(
    Term Term,
    ulong Token,
    EntryId Previous,
    LogIndex Commit,
    IReadOnlyList<EntryBatch> Batches) : PeerMessage(Term), IMayLeaveAtOnce
{
    /// <summary>
    /// The value in place of a token (the message's sequence number) that tells the follower not to answer. It is used for an empty append
    /// that only announces the commit index.
    /// </summary>
    internal const ulong NoAnswer = ulong.MaxValue;

    /// <summary>
    /// True if the stream quiesces with this message: no heartbeats follow until there is activity. It is sent only to members that have
    /// announced support for it.
    /// </summary>
    public bool Quiesces { get; init; }

    /// <summary>The index of the last entry in this message; that of <see cref="Previous"/> if it has no entries.</summary>
    public LogIndex LastIndex => Batches.Count == 0 ? Previous.Index : Batches[^1].LastIndex;

    /// <inheritdoc/>
    public override string ToString() =>
        $"AppendEntries {{ Term = {Term}, Token = {Token}, Previous = {Previous}, Commit = {Commit}, "
        + $"Batches = {string.Join(' ', Batches)}{(Quiesces ? ", Quiesces" : "")} }}";
}
