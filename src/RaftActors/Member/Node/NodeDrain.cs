using RaftActors.Internal.Members.Node.FeatureHosting;
using RaftActors.Internal.Members.Node.Readers;
using RaftActors.Internal.Members.Node.Writes;

namespace RaftActors.Internal.Members.Node;

/// <summary>A graceful stop: within <c>stop-timeout</c>, a node answers its open requests and transfers its leadership.</summary>
internal sealed class NodeDrain(
    INode node,
    NodeChildren children,
    NodeRequests requests,
    RequestDeadlines deadlines,
    CommandPages pages,
    FormerFollowers followers,
    FeatureHost features,
    Action end)
{
    private TimeSpan _stopBy;
    private TimeSpan? _handOverBy;

    public void ShutDownIfAsked()
    {
        if (node.Core is not null && node.Link.Gate.IsShuttingDown)
        {
            node.Step(new RaftInput.TransferLeadership(0, NodeId.None, TimeSpan.Zero) { IsFinal = true });
            pages.EndWaits();
        }
    }

    public void Begin()
    {
        if (!requests.IsStopping)
        {
            _stopBy = node.Now + node.Link.Settings.StopTimeout;
            requests.Stop();
            ShutDownIfAsked();
            Continue();
        }
    }

    public void OnDrained(NodeId peer)
    {
        if (followers.OnDrained(peer))
        {
            Continue();
        }
    }

    /// <summary>Ends a stopping node if nothing is left to wait for. Otherwise the next sweep tries again.</summary>
    public void Continue()
    {
        if (!requests.IsStopping || node.IsEnding)
        {
            return;
        }

        deadlines.ForgetAnswered();
        if (node.Core is null || TryDrain())
        {
            end();
        }
        else
        {
            deadlines.EnsureSweep();
        }
    }

    private bool TryDrain()
    {
        if ((!deadlines.IsEmpty || features.AwaitsOutcomes || !features.TryFinish()) && node.Now < _stopBy)
        {
            return false;
        }

        if (node.Core.Role != Role.Leader)
        {
            return node.Now >= _stopBy || followers.Drain();
        }

        // If the core has found no successor that can serve, it takes the best there is: a handover takes a round trip, an election
        // without one several. But a stop does not wait long for members that do not answer.
        if (_handOverBy is null)
        {
            _handOverBy = node.Now + node.Link.Settings.ElectionTimeoutMin;
            node.Step(new RaftInput.TransferLeadership(0, NodeId.None, node.Link.Settings.ElectionTimeoutMin));
        }

        if (node.Core.Role == Role.Leader && !node.Core.TransferTarget.IsNone && node.Now < _stopBy && node.Now < _handOverBy)
        {
            return false;
        }

        // Nobody is left to whom the timers and transfers of what comes next would matter.
        children.StopTimersAndTransfers();
        node.Step(new RaftInput.StepDown());
        return true;
    }
}
