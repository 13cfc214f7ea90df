using System.Globalization;

namespace RaftActors.Administration;

/// <summary>
/// The operator requests <c>catalogs</c>, answered with a line <c>FIRST_ID LAST_ID NAME</c> for each catalog;
/// <c>drain FIRST_ID NODE</c>, answered with the number of replicas that remain on the node; and <c>addresses</c>, answered with a line
/// <c>NODE ADDRESS</c> for each member of a stream that no catalog places.
/// </summary>
internal static class CatalogRequests
{
    public const string List = "catalogs";
    public const string Drain = "drain";
    public const string Addresses = "addresses";

    /// <summary>Null for any other request.</summary>
    public static async Task<AdminReply?> TryRunAsync(RaftStreams streams, string[] words) => words switch
    {
        [List] => new AdminReply(true, [.. streams.Catalogs.Select(c => $"{Text(c.First)} {Text(c.Last)} {c.Name}")]),
        [Drain, var first, var id] when MembershipWords.TryNode(id, out NodeId node)
            && streams.Catalogs.FirstOrDefault(c => Text(c.First) == first) is { } catalog =>
            new AdminReply(true, [Text(await catalog.DrainAsync(node, CancellationToken.None).ConfigureAwait(false))]),
        [Addresses] => new AdminReply(true, [.. await AddressesAsync(streams).ConfigureAwait(false)]),
        _ => null,
    };

    private static async Task<IEnumerable<string>> AddressesAsync(RaftStreams streams)
    {
        StreamStatus[] all =
            await Task.WhenAll(streams.All.Where(s => s.Definition.Catalog is null).Select(s => s.ProbeAsync())).ConfigureAwait(false);
        return all.SelectMany(s => s.Membership.Members.Concat(s.Membership.Outgoing).Concat(s.Membership.Recovery?.Excluded ?? []))
            .DistinctBy(m => m.Id).Select(m => $"{m.Id} {m.Address}");
    }

    private static string Text(long number) => number.ToString(CultureInfo.InvariantCulture);
}
