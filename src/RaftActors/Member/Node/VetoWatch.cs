using Akka.Actor;
using RaftActors.Internal.Client.Published;
using RaftActors.Internal.Diagnostics.LogLines;
using RaftActors.Internal.Members.Replicator;

namespace RaftActors.Internal.Members.Node;

/// <summary>
/// Publishes the <see cref="FoundingVeto"/> of an empty member, and notices when this node's own has ended. It logs a veto, or any other
/// sign that the member waits for a restore.
/// </summary>
internal sealed class VetoWatch(INode node, IActorRef self)
{
    /// <summary>A node on a replaced disk has a veto too, but usually hears from its cluster sooner than this.</summary>
    private static readonly TimeSpan LogDelay = TimeSpan.FromSeconds(5);

    private static readonly TimeSpan LogInterval = TimeSpan.FromMinutes(1);

    /// <summary>When that reason is logged next; null while there is none.</summary>
    private TimeSpan? _logAt;
    private bool _isChecking;

    private FoundingVeto? Veto
    {
        get => node.Link.Status.Veto;
        set => node.Link.Status.Veto = value;
    }

    private bool HasOwnVeto => Veto?.By == node.Link.Self;

    /// <summary>Sends the member a <see cref="Checked"/>.</summary>
    public static void Check(INode node, IActorRef self) => _ = node.Link.FindVeto!().PipeTo(self, self, static veto => new Checked(veto));

    public void OnFounded() => Veto = null;

    public void OnPeerVeto(NodeId peer)
    {
        if (!HasOwnVeto)
        {
            Veto = peer.IsNone ? null : FoundingVeto.OfPeer(peer);
        }
    }

    /// <summary>Called periodically.</summary>
    public void Review()
    {
        if ((Veto?.Reason ?? MembershipText.WhyItMayNeedRestore(node.Core, node.Link)) is not { } reason)
        {
            _logAt = null;
            return;
        }

        _logAt ??= node.Now + LogDelay;
        if (node.Now >= _logAt)
        {
            FoundingLogLines.Vetoed(node.Log, node.Link.Id, node.Link.Self, reason);
            _logAt = node.Now + LogInterval;
        }

        if (HasOwnVeto && !_isChecking)
        {
            _isChecking = true;
            Check(node, self);
        }
    }

    /// <summary>A veto ends when the node has got another stream from its cluster, or the sign that caused it is gone.</summary>
    public void OnChecked(Checked result)
    {
        _isChecking = false;
        if (!HasOwnVeto)
        {
            return;
        }

        Veto = result.Veto;
        if (result.Veto is null)
        {
            // The veto is an option of the core.
            node.Restart("no sign of earlier data prevents the founding of this stream any longer");
        }
    }

    /// <param name="Veto">This node's own; null for none.</param>
    internal sealed record Checked(FoundingVeto? Veto) : INoSerializationVerificationNeeded;
}
