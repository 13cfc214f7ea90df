using System.Globalization;
using RaftActors.Administration;
using RaftActors.Internal.NodeServices;

namespace RaftActors.Hosting.Catalog;

/// <summary>
/// The operator requests <c>catalogs</c>, answered with a line <c>FIRST_ID LAST_ID NAME</c> for each catalog of the node, and
/// <c>drain FIRST_ID NODE</c>, answered with the number of replicas that remain on the node. A node without a catalog refuses both.
/// </summary>
internal static class CatalogRequests
{
    public const string List = "catalogs";
    public const string Drain = "drain";

    /// <summary>Null for any other request.</summary>
    public static async Task<AdminReply?> TryRunAsync(CatalogHost catalog, string[] words) => words switch
    {
        [List] => new AdminReply(true, [.. catalog.Link.Streams.Environment.Catalogs.Keys.Select(LineOf)]),
        [Drain, var first, var id] when first == Text(catalog.Link.FirstId) && MembershipWords.TryNode(id, out NodeId node) =>
            new AdminReply(true, [Text(await catalog.BeginDrainAsync(node, CancellationToken.None).ConfigureAwait(false))]),
        _ => null,
    };

    private static string LineOf(CatalogKey key) => $"{Text(key.First)} {Text(key.Last)} {key.Name}";

    private static string Text(long number) => number.ToString(CultureInfo.InvariantCulture);
}
