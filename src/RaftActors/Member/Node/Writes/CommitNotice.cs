using RaftActors.Internal.Scheduling;

namespace RaftActors.Internal.Members.Node.Writes;

/// <summary>
/// Followers learn from the next append what is committed. When clients propose nothing more, a leader tells them a little later by itself.
/// </summary>
internal sealed class CommitNotice(INode node)
{
    private static readonly object Key = new();
    private static readonly TimeSpan Delay = TimeSpan.FromMilliseconds(5);

    /// <summary>After a longer gap between writes, the next one is unlikely to come within the delay.</summary>
    private static readonly TimeSpan Sparse = Delay * 4;

    private TimeSpan _appliedAt = -Sparse;
    private bool _isDue;

    /// <summary>Entries were applied, so clients are answered and may propose again.</summary>
    public void OnApplied()
    {
        bool isSparse = node.Core.Now - _appliedAt >= Sparse;
        _appliedAt = node.Core.Now;
        if (_isDue || node.Core.Role != Role.Leader)
        {
            return;
        }

        if (isSparse)
        {
            Send();
        }
        else
        {
            _isDue = true;
            node.Timers.StartSingleTimer(Key, CommitsTellable.Instance, Delay);
        }
    }

    /// <summary>
    /// A follower asks where its client may read: it answers when it has applied that far, and must not wait for the rest of the delay.
    /// </summary>
    public void OnReadIndexRequest()
    {
        if (_isDue)
        {
            node.Step(new RaftInput.TellCommits());
        }
    }

    public void Send()
    {
        _isDue = false;
        node.Step(new RaftInput.TellCommits());
    }
}

/// <summary>To a node itself, behind the requests that clients have made upon their answers.</summary>
internal sealed record CommitsTellable : IBehindClients
{
    public static CommitsTellable Instance { get; } = new();
}
