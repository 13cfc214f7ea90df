using System.Collections.Concurrent;
using System.Globalization;
using RaftActors.Internal.Diagnostics;
using RaftActors.Internal.Members;
using RaftActors.Internal.Operations.Nodes;
using RaftActors.Internal.Operations.Requests;
using RaftActors.Internal.Operations.State;

namespace RaftActors.Node.Commands;

/// <summary>The node that <c>--node</c> names, through which a command reaches the cluster.</summary>
internal sealed record TargetNode(RaftAdmin Admin, string Address, string System, TimeSpan Timeout, string? ConfigPath)
{
    private static readonly TimeSpan SurveyTimeout = TimeSpan.FromSeconds(5);

    /// <summary>For the commands that messages recommend.</summary>
    public string Options => $"--node {Address}{OptionRules.ToReach(System, ConfigPath)}";

    /// <summary>The streams that the latest <see cref="AllStreams.ReadAsync"/> has left out.</summary>
    public string[] LeftOut { get; set; } = [];

    public override string ToString() => Address;

    /// <summary>The state machine of a stream, which need not run on this node. It gets SQL, or bytes in its own format.</summary>
    public RemoteState StateOf(string stream, bool isSql = false) => new(Admin.Channel, Address, System, stream, Timeout) { IsSql = isSql };

    /// <summary>Empty for a node without catalogs.</summary>
    public async Task<CatalogKey[]> ListCatalogsAsync(CancellationToken cancellationToken) =>
        await SendAsync(AdminVerbs.Catalogs, cancellationToken).ConfigureAwait(false) is { Accepted: true } reply
            ? [.. reply.Lines.Select(l => l.Split(' ', 3)).Select(w => new CatalogKey(w[2], Number(w[0]), Number(w[1])))]
            : [];

    /// <inheritdoc cref="AdminVerbs.Absent"/>
    public async Task<IReadOnlyList<string>> ListAbsentStreamsAsync(CancellationToken cancellationToken) =>
        await SendAsync(AdminVerbs.Absent, cancellationToken).ConfigureAwait(false) is { Accepted: true } reply ? reply.Lines : [];

    /// <summary>Starts draining a node unless that has been done, and returns how many replicas remain on it.</summary>
    /// <exception cref="NodeUnreachableException">The node refused, or did not answer.</exception>
    public async Task<uint> DrainAsync(CatalogKey catalog, uint drained, CancellationToken cancellationToken)
    {
        AdminReply reply = await SendAsync($"{AdminVerbs.Drain} {catalog.First} {drained}", cancellationToken).ConfigureAwait(false);
        return Number(AdminChannel.LinesOf(Address, reply)[0]);
    }

    /// <summary>Asks every node that this one knows for its streams. A node that refuses to say names none.</summary>
    /// <remarks>A node counts as down after a few seconds of silence, or after <paramref name="minWait"/> if that is longer.</remarks>
    public async Task<(Outage Outage, IReadOnlyDictionary<uint, string> Addresses)> SurveyAsync(
        TimeSpan minWait, CancellationToken cancellationToken)
    {
        TimeSpan wait = minWait > SurveyTimeout ? minWait : SurveyTimeout;
        AdminReply reply = await SendAsync(AdminVerbs.Addresses, cancellationToken).ConfigureAwait(false);
        Dictionary<uint, string> addresses = reply.Accepted ? NodeDirectory.ReadReply(reply) : [];
        MemberReport[] own =
            MemberReport.ReadAll(await Admin.Channel.ProbeAsync(Address, System, Timeout, cancellationToken).ConfigureAwait(false));
        ConcurrentDictionary<uint, Silence> silences = [];
        MemberReport[]?[] reports = await Task.WhenAll(addresses.Select(n => AskAsync(n.Key, n.Value))).ConfigureAwait(false);
        Dictionary<uint, MemberReport[]?> answers = addresses.Keys.Zip(reports).ToDictionary();

        // After a forced recovery of the declared streams, only tenants still know the nodes that are gone.
        foreach (uint former in own.Where(report => report is { IsTenant: true, Leader: 0 }).SelectMany(report => report.Membership.All))
        {
            answers.TryAdd(former, null);
        }

        return (new Outage(answers, silences), addresses);

        async Task<MemberReport[]?> AskAsync(uint id, string address)
        {
            try
            {
                IReadOnlyList<string> lines =
                    await Admin.Channel.ProbeAsync(address, System, wait, cancellationToken).ConfigureAwait(false);

                // A successor or another cluster may have taken over the address.
                MemberReport[] streams = MemberReport.ReadAll(lines);
                return streams.Length == 0 || (streams.Any(s => s.NodeId == id) && !IsForeign(streams)) ? streams : null;
            }
            catch (NodeUnreachableException e)
            {
                silences[id] = e.Silence;
                return e.HasAnswered ? [] : null;
            }
        }

        // Each node that is asked is a member of one of this node's streams, so a node that runs none of them is foreign too.
        bool IsForeign(MemberReport[] streams) => ClusterIdentities.IsForeign(ClusterIdentities.Of(own), ClusterIdentities.Of(streams))
            ?? (streams.All(s => s.HasIdentity) && !streams.IntersectBy(own.Select(s => s.StreamId), s => s.StreamId).Any());
    }

    public Task<AdminReply> SendAsync(string request, CancellationToken cancellationToken) =>
        Admin.Channel.SendAsync(Address, System, request, Timeout, cancellationToken);

    private static uint Number(string word) => uint.Parse(word, CultureInfo.InvariantCulture);
}
