using Akka.Actor;
using RaftActors.Internal.Common;
using RaftActors.Internal.NodeParts;
using RaftActors.Internal.Versions;

namespace RaftActors.Internal.Replicas;

/// <summary>Keeps this member's <see cref="MemberBuild"/> up to date, so that the node answers a poll without asking its streams.</summary>
internal sealed class BuildPublisher(
    INode node,
    IActorRef self,
    ReplicaPeers peers,
    RuleEntries rules,
    Applying applying,
    MemberHealth health,
    VersionRaising versions,
    OwnBuild own,
    LocalBuilds builds)
{
    private MemberBuild? _published;
    private LogRules _applied = LogRules.None;
    private bool _isStale = true;

    /// <summary>The role, the membership, a peer or the rules have changed.</summary>
    public void Invalidate() => _isStale = true;

    /// <summary>Called after every message, so it costs a member that serves only a few comparisons.</summary>
    public void Review()
    {
        if (!_isStale && _published is { Serves: true } && applying.Failure is null && (!_published.IsBlank || rules.IsBlank))
        {
            return;
        }

        StreamHealth now = health.Read().Health;
        bool serves = health.Serves(now);
        (bool isBlank, bool knowsRules) = (rules.IsBlank, versions.KnowsRules);
        bool awaitsDecision = versions.AwaitsDecision;
        if (!_isStale && _published is { } last
            && (last.Health, last.Serves, last.IsBlank, last.AwaitsDecision) == (now, serves, isBlank, awaitsDecision))
        {
            return;
        }

        bool leads = node.Core.Role == Role.Leader;
        bool isNews = awaitsDecision && (_published?.AwaitsDecision, _published?.Serves) != (true, serves);
        _isStale = false;
        _published = new MemberBuild(self, own.Value, own.Key, node.Core.Membership)
        {
            Class = own.Class,
            Finalized = isBlank || !knowsRules ? null : own.FinalizedIn(rules.AtEnd),
            Gap = own.NeedsRules && knowsRules ? own.GapTo(rules.Applied) : BuildGap.None,
            IsBlank = isBlank,
            AwaitsDecision = awaitsDecision,
            Health = now,
            Since = _published?.Health == now ? _published.Since : node.Now,
            Serves = serves,
            Failure = applying.Failure,
            Unconfirmed = leads ? [.. peers.Others.Where(id => !peers.IsCurrent(id))] : [],
        };
        builds.Publish(node.Link, _published);
        ShareApplied();
        if (isNews)
        {
            // After publishing: a decision that arrives from now on is announced to this member, and an earlier one is found then.
            self.Tell(new LeaderViewChanged());
        }
        else if (serves && !leads)
        {
            versions.AskForSchema();
        }
    }

    private void ShareApplied()
    {
        if (ReferenceEquals(_applied, rules.Applied))
        {
            return;
        }

        _applied = rules.Applied;
        builds.Learn(_applied.Finalization);
        if (own.StandsForTenants && own.FinalizedIn(_applied) is { } tenants)
        {
            builds.Learn(node.Link.Definition.Name!, tenants);
        }
    }
}
