using RaftActors.Internal.Client.Requests;
using RaftActors.Internal.Diagnostics.LogLines;
using RaftActors.Internal.Members.Replicator;

namespace RaftActors.Internal.Members.Node;

/// <summary>Finds members that are not where they were: looks for them at the other addresses that are known, and follows those that speak from elsewhere.</summary>
internal sealed class MissingMembers(INode node, MemberChannels channels, NodeEnvironment environment)
{
    private static readonly object LookKey = new();

    private readonly HashSet<NodeId> _missing = [];

    private StreamLink Link => node.Link;

    /// <summary>A leader, or a member that looks for one, hears from everybody who is there within this time.</summary>
    private TimeSpan MissingAfter => Link.Settings.ElectionTimeoutMax * 4;

    public void Start() => node.Timers.StartPeriodicTimer(LookKey, LookForMembers.Instance, Link.Settings.ElectionTimeoutMax);

    public void Stop() => node.Timers.Cancel(LookKey);

    /// <summary>Tries the next known address of each member that has been silent for too long. Called periodically.</summary>
    public void Check()
    {
        if (node.Core.Role != Role.Leader && !node.Core.Leader.IsNone)
        {
            // A follower hears its leader only, and that is enough.
            return;
        }

        bool hasMoved = false;
        foreach ((NodeId id, MemberChannels.Channel channel) in channels.All.ToArray())
        {
            if (channel.IsMember && node.Core.Membership.Find(id) is { } member)
            {
                hasMoved |= TryNextAddressIfMissing(member, channel);
            }
        }

        if (hasMoved)
        {
            channels.Publish();
        }
    }

    /// <summary>
    /// Somebody speaks as a member from another address than that member's. Its incarnation proves who it is: nobody else has that number.
    /// One that was never met is believed if it names the identity of this stream.
    /// </summary>
    public void OnSpeaksFromElsewhere(SpeaksFromElsewhere elsewhere)
    {
        NodeId id = elsewhere.Peer;
        ulong known = node.Core.KnownIncarnation(id);
        bool isProved = known == 0 ? elsewhere.NamesStream : known == elsewhere.Incarnation;
        if (!isProved || channels.Find(id) is not { } channel || environment.Transport.WhyNot(elsewhere.Address) is not null)
        {
            return;
        }

        // Two machines with copies of one disk would take turns for ever.
        if (channel.Address == elsewhere.Address || node.Now - channel.Since < Link.Settings.ElectionTimeoutMin)
        {
            return;
        }

        LogLines.MemberMoved(node.Log, Link.Id, Link.Self, id, channel.Address, elsewhere.Address);
        channels.Addresses.MovedTo(id, elsewhere.Address);
        channels.Open(new Member(id, MemberKind.Voter, elsewhere.Address), channel.IsMember);
        channels.Publish();
        node.Step(new RaftInput.PeerUnreachable(id));
    }

    /// <summary>True when the channel leads to another address now.</summary>
    private bool TryNextAddressIfMissing(Member member, MemberChannels.Channel channel)
    {
        TimeSpan heardAt = Link.Status.Peer(member.Id).HeardAt;
        if (node.Now - (heardAt > channel.Since ? heardAt : channel.Since) < MissingAfter)
        {
            if (heardAt > channel.Since)
            {
                _missing.Remove(member.Id);
            }

            return false;
        }

        string? next = channels.Addresses.NextOf(member.Id);
        if (_missing.Add(member.Id) && environment.Missing.MayLog(channel.Address, node.Now))
        {
            LogLines.MemberMissing(node.Log, Link.Id, Link.Self, member.Id, channel.Address, next);
        }

        if (next is null)
        {
            return false;
        }

        channels.Open(member with { Address = next }, isMember: true);
        return true;
    }
}

/// <summary>To a node itself, again and again: look for members that do not answer where they should be.</summary>
internal sealed record LookForMembers
{
    public static LookForMembers Instance { get; } = new();
}
