using RaftActors.Internal.NodeParts;
using RaftActors.Internal.StateMachine;
using RaftActors.Internal.Versions;
using RaftActors.Internal.Wire;

namespace RaftActors.Internal.Replicas;

/// <summary>
/// On the leader: raises the effective version when all voters support it, and the typed format when all members read it. Only answers to
/// the same poll count together, because a member may have been rolled back since an earlier one.
/// </summary>
/// <remarks>
/// A blank stream does not wait for absent members. It has no history that they could have applied, and its first command should already
/// run under the rules of the members that founded it.
/// </remarks>
internal sealed class VersionRaising(INode node, ReplicaPeers peers, RuleEntries rules, MachineTraits machine)
{
    private const int FoundingHeartbeats = 3;

    private readonly Dictionary<NodeId, VersionReport> _reports = [];
    private long _poll;
    private TimeSpan _polledAt;
    private TimeSpan? _readySince;
    private bool _hasDecided;

    /// <summary>The rules for the first command are not decided yet.</summary>
    public bool IsFounding => !_hasDecided && rules.IsBlank;

    private byte OwnFormat => machine.Typed is null ? (byte)0 : LogRules.CurrentFormat;

    private bool MayRaise => node.Core.Role == Role.Leader && machine.NeedsRules && WouldRaise(machine.Version, OwnFormat);

    public void OnRoleChanged()
    {
        _reports.Clear();
        _readySince = null;
        _hasDecided = false;
    }

    /// <summary>The leader, the membership or the process of a member has changed.</summary>
    public void Poll()
    {
        if (!MayRaise)
        {
            return;
        }

        if (!IsFounding)
        {
            // A founding may end without all answers, so it must not forget a lower version that it has heard of.
            _reports.Clear();
        }

        _polledAt = node.Now;
        peers.SendToAll(new VersionPoll(++_poll));
        Decide();
    }

    public void OnReport(NodeId from, VersionReport report)
    {
        if (report.Poll == _poll || IsFounding)
        {
            _reports[from] = report;
            Decide();
        }
    }

    public void OnTimer()
    {
        if (node.Now - _polledAt >= node.Link.Settings.ElectionTimeoutMin / 2)
        {
            Poll();
        }
        else
        {
            Decide();
        }
    }

    private bool WouldRaise(int version, byte format) => version > rules.AtEnd.Version || format > rules.AtEnd.Format;

    private void Decide()
    {
        if (MayRaise && !TryDecide())
        {
            ReplicaTimer.Versions.Start(node, IsFounding ? node.Link.Settings.HeartbeatInterval : node.Link.Settings.ElectionTimeoutMax);
        }
    }

    /// <summary>False when it has to be tried again later.</summary>
    private bool TryDecide()
    {
        StreamMembership membership = node.Core.Membership;
        NodeId[] silent = [.. peers.Others.Where(id => !_reports.ContainsKey(id))];
        if (silent.Any(peers.IsOld))
        {
            _hasDecided = true;
            return true;
        }

        if (IsFounding && silent.Length > 0)
        {
            _readySince ??= node.Core.IsReady ? node.Now : null;
            TimeSpan grace = silent.Any(peers.IsCurrent)
                ? node.Link.Settings.ElectionTimeoutMin
                : node.Link.Settings.HeartbeatInterval * FoundingHeartbeats;
            if (_readySince is not { } since || node.Now - since < grace)
            {
                return false;
            }

            silent = [];
        }

        int version = silent.Any(membership.IsVoter)
            ? 0
            : _reports.Where(r => membership.IsVoter(r.Key)).Select(r => r.Value.Version).Append(machine.Version).Min();
        byte format = silent.Length > 0 ? (byte)0 : _reports.Values.Select(r => r.Format).Append(OwnFormat).Min();
        if (WouldRaise(version, format) && rules.Append(new LogRules(version, format, [])) is null)
        {
            return false;
        }

        _hasDecided = true;
        return !silent.Any(peers.IsCurrent);
    }
}
