using RaftActors.Internal.Client.Published;
using RaftActors.Internal.Client.Requests;

namespace RaftActors.Internal.Host.Balance;

/// <summary>
/// Decides which streams a node hands over because it leads more than its share of those that the same voters hold. Each node looks only at
/// what it leads itself, and gives only to those that lead less than their share: so the nodes need not agree, and nothing goes to and fro.
/// </summary>
internal static class LeaderBalance
{
    /// <summary>Whoever has few streams may have placed their leaders by hand.</summary>
    public const int FewestStreams = 10;

    /// <summary>Hand-overs at a time: each keeps the clients of a stream waiting for a moment.</summary>
    public const int MaxAtOnce = 50;

    /// <summary>A leader is left alone for so long: it may have been put there by an operator, or by a node that is shutting down.</summary>
    public static readonly TimeSpan Settled = TimeSpan.FromSeconds(15);

    /// <summary>The streams to hand over now, and to whom.</summary>
    /// <param name="links">All streams of this node.</param>
    /// <param name="now">The time, on the clock of the node.</param>
    public static IReadOnlyList<(StreamLink Stream, NodeId To)> Plan(IEnumerable<StreamLink> links, TimeSpan now)
    {
        List<(StreamLink, NodeId)> plan = [];
        IEnumerable<IGrouping<string, Led>> groups = links
            .Where(link => !link.Gate.Ended && link.Status.Leader is { Leader.IsNone: false } known
                && known.Membership.Find(link.Self) is { Kind: MemberKind.Voter })
            .Select(link => new Led(link, link.Status.Leader!))
            .GroupBy(led => led.Voters, StringComparer.Ordinal);
        foreach (IGrouping<string, Led> group in groups)
        {
            Plan([.. group], now, plan);
        }

        return plan;
    }

    private static void Plan(Led[] streams, TimeSpan now, List<(StreamLink Stream, NodeId To)> plan)
    {
        Led[] own = [.. streams.Where(led => led.Known.Leader == led.Link.Self)];
        if (streams.Length < FewestStreams || own.Length == 0)
        {
            return;
        }

        // By address: a node may have another number in each stream. Who is not heard has no share.
        Dictionary<string, int> leads = new(StringComparer.Ordinal);
        foreach (Member voter in own[0].Known.Membership.Members.Where(m => m.Kind == MemberKind.Voter && own[0].Hears(m.Id, now)))
        {
            leads[voter.Address] = streams.Count(led => led.LeaderAddress == voter.Address);
        }

        int share = (leads.Values.Sum() + leads.Count - 1) / leads.Count;
        int surplus = own.Length - share;
        if (surplus <= Math.Max(1, share / 10))
        {
            return;
        }

        foreach (Led led in own.Where(led => led.MayMove(now)))
        {
            Member? to = led.Known.Membership.Members
                .Where(m => m.Kind == MemberKind.Voter && m.Id != led.Link.Self && leads.GetValueOrDefault(m.Address, share) < share)
                .Where(m => m.Priority == led.Own.Priority && led.Hears(m.Id, now))
                .MinBy(m => leads[m.Address]);
            if (to is not null)
            {
                plan.Add((led.Link, to.Id));
                leads[to.Address]++;
                surplus--;
            }

            if (surplus == 0 || plan.Count >= MaxAtOnce)
            {
                return;
            }
        }
    }

    private sealed class Led(StreamLink link, KnownLeader known)
    {
        public StreamLink Link => link;

        public KnownLeader Known => known;

        public Member Own => known.Membership.Find(link.Self)!;

        public string? LeaderAddress => known.Membership.Find(known.Leader)?.Address;

        public string Voters { get; } =
            string.Join(' ', known.Membership.Members.Where(m => m.Kind == MemberKind.Voter).Select(m => m.Address).Order(StringComparer.Ordinal));

        public bool Hears(NodeId member, TimeSpan now) =>
            member == link.Self || now - link.Status.Peer(member).HeardAt < link.Settings.ElectionTimeoutMin;

        // Where somebody has said who is to lead, it is not for us to choose.
        public bool MayMove(TimeSpan now) =>
            now - known.Since >= Settled && !link.Settings.ManualElection && link.Definition.FirstLeader.IsNone;
    }
}
