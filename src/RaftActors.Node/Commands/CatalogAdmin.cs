using System.Globalization;

namespace RaftActors.Node.Commands;

/// <summary>Asks a node about its catalogs and the other nodes.</summary>
internal sealed class CatalogAdmin(AdminChannel admin, string node, string system, TimeSpan timeout)
{
    /// <summary>Empty for a node without catalogs.</summary>
    public async Task<(uint First, uint Last, string Name)[]> ListAsync(CancellationToken cancellationToken)
    {
        AdminReply reply = await admin.SendAsync(node, system, AdminVerbs.Catalogs, timeout, cancellationToken).ConfigureAwait(false);
        return reply.Accepted ? [.. reply.Lines.Select(l => l.Split(' ', 3)).Select(w => (Number(w[0]), Number(w[1]), w[2]))] : [];
    }

    /// <summary>Where the nodes listen. Empty for a node of release 0.3.0 or earlier.</summary>
    public async Task<Dictionary<uint, string>> AddressesAsync(CancellationToken cancellationToken)
    {
        AdminReply reply = await admin.SendAsync(node, system, AdminVerbs.Addresses, timeout, cancellationToken).ConfigureAwait(false);
        return reply.Accepted ? reply.Lines.Select(l => l.Split(' ', 2)).ToDictionary(w => Number(w[0]), w => w[1]) : [];
    }

    /// <summary>Starts draining a node unless that has been done, and returns how many replicas remain on it.</summary>
    /// <exception cref="NodeUnreachableException">The node refused, or did not answer.</exception>
    public async Task<uint> DrainAsync(uint firstId, uint drained, CancellationToken cancellationToken)
    {
        string request = string.Create(CultureInfo.InvariantCulture, $"{AdminVerbs.Drain} {firstId} {drained}");
        AdminReply reply = await admin.SendAsync(node, system, request, timeout, cancellationToken).ConfigureAwait(false);
        return Number(AdminChannel.LinesOf(node, reply)[0]);
    }

    private static uint Number(string word) => uint.Parse(word, CultureInfo.InvariantCulture);
}
