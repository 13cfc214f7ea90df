using RaftActors.Internal.Client.Requests;

namespace RaftActors.Internal.Operations.Continuous;

/// <summary>
/// Decides whether this node takes a stream's next whole backup, a copy of its complete state. The nodes announce such claims in the rows
/// of their log files, so that only one takes it. <see cref="WholeBackups"/> carries them out.
/// </summary>
internal sealed class WholeClaim(BackedUpMember member)
{
    /// <summary>
    /// How long a follower waits for the leader to announce a needed whole backup, before it takes that backup itself.
    /// </summary>
    private static readonly TimeSpan FollowerDelay = TimeSpan.FromSeconds(6);

    /// <summary>
    /// Another node's claim to be taking a whole backup is ignored once its latest log file is this old. A node that is really taking one
    /// writes a file more often.
    /// </summary>
    private static readonly TimeSpan ClaimTimeout = TimeSpan.FromSeconds(40);

    /// <summary>
    /// Since when, on the node's clock, the stream has needed a new whole backup; null while it needs none. A follower counts from here how
    /// long it has left that backup to the leader.
    /// </summary>
    private TimeSpan? _neededSince;

    /// <summary>After a failed whole backup, this node does not claim another one before this time on its clock.</summary>
    private TimeSpan _retryAt;

    /// <summary>True from when this node claims the whole backup until that has succeeded, failed or become needless.</summary>
    public bool IsCopying { get; private set; }

    /// <summary>
    /// True if this node's rows announce its claim. A query that hangs keeps only this member from taking the whole backup, so its rows
    /// then omit the claim, and another member takes it.
    /// </summary>
    public bool IsAnnounced => IsCopying && member.Link.CurrentCall is not { Kind: MachineCallKind.Query, IsHung: true };

    /// <summary>Why the last whole backup failed, for the health report; null if it did not, or if none is needed any more.</summary>
    public string? Failure { get; private set; }

    /// <summary>
    /// Claims the whole backup that the stream needs, unless another node has. A follower first gives the leader time to do so. A member
    /// that is not up to date with a leader, or is pausing after a failed attempt, claims nothing.
    /// </summary>
    /// <param name="cluster">The latest rows in the folders of this cluster's nodes.</param>
    /// <param name="now">The time on the node's clock.</param>
    /// <param name="date">The date, in Unix milliseconds.</param>
    public void OnNeeded(NodeRows[] cluster, TimeSpan now, long date)
    {
        _neededSince ??= now;
        bool isAble = member.Term > 0 && now >= _retryAt;
        bool isOwnTurn = member.Position.Leads || now - _neededSince >= FollowerDelay;
        if (!IsCopying && isAble && isOwnTurn && !cluster.Any(HasClaimed))
        {
            IsCopying = true;
        }

        // A node that was removed from the stream will never complete its claim.
        bool HasClaimed(NodeRows node) => node.Node != member.Stream.NodeId && member.Position.Membership.Find(node.Node) is not null
            && node.Rows.GetValueOrDefault(member.Key) is { IsCopying: true }
            && Math.Abs(date - node.Last!.Time) < ClaimTimeout.TotalMilliseconds;
    }

    /// <summary>Releases the claim and forgets the last failure, because the stream has the whole backup that it needs.</summary>
    public void OnNeedless()
    {
        IsCopying = false;
        Failure = null;
        _neededSince = null;
    }

    /// <summary>Releases the claim after a whole backup that came too late to be of use. The stream may still need one.</summary>
    public void Release() => IsCopying = false;

    /// <summary>Releases the claim after an attempt has failed.</summary>
    /// <param name="reason">For the health report; null if the backup is not at fault, as when the stream has lost its leader.</param>
    /// <param name="retryAt">Until this time on the node's clock, the backup is left to the other members.</param>
    public void OnFailed(string? reason, TimeSpan retryAt)
    {
        IsCopying = false;
        Failure = reason;
        _retryAt = retryAt;
    }
}
