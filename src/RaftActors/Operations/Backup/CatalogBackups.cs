using System.Collections.Immutable;
using System.Text.Json;
using RaftActors.Configuration;
using RaftActors.Internal.Host.Catalogs;
using RaftActors.Internal.Members;

namespace RaftActors.Internal.Operations.Backup;

/// <summary>
/// Reads a catalog in a backup, and builds its state for a restored cluster. A catalog is a stream that creates other streams, its tenants,
/// and records which nodes run them.
/// </summary>
internal static class CatalogBackups
{
    /// <summary>
    /// Infers which catalog created a stream, from its id and its name of the form <c>catalog/tenant</c>; null if none fits. Backups of
    /// release 0.3.0 did not record that.
    /// </summary>
    public static CatalogKey? GuessCatalog(StreamId id, string name) => Enumerable.Range(0, name.Length)
        .Where(at => name[at] == '/' && !string.IsNullOrWhiteSpace(name[..at]) && id != RaftSettings.IdOf(name))
        .Select(at => CatalogKey.Of(name[..at], CatalogState.DefaultFirstId(name[..at])))
        .FirstOrDefault(key => key.Owns(id, name));

    /// <summary>
    /// Replays a stream's snapshot and commands in a catalog's state machine, and returns what the catalog lists. Null if the stream is no
    /// catalog, or one that knows no nodes yet.
    /// </summary>
    /// <exception cref="BackupException">It is a catalog that this release cannot read.</exception>
    public static async Task<CatalogListing?> ReadAsync(
        StreamBackup backup, Stream? state, IEnumerable<(LogIndex Index, byte[] Data)> commands)
    {
        string name = backup.Label;
        CatalogStateMachine machine = new(static _ => { });
        try
        {
            if (state is not null)
            {
                await machine.LoadSnapshotAsync(state, CancellationToken.None).ConfigureAwait(false);
            }

            foreach ((LogIndex index, byte[] command) in commands)
            {
                machine.Apply(command, index.Value);
            }
        }
        catch (JsonException e)
        {
            // Without a catalog's snapshot or survey, these are an application's commands that merely begin alike.
            return state is null && machine.State.FirstId == 0
                ? null
                : throw new BackupException($"Catalog {name} cannot be read; it may need a later release of RaftActors: {e.Message}", e);
        }

        CatalogState catalog = machine.State;
        return catalog.FirstId == 0 ? null : new CatalogListing(
            CatalogKey.Of(name, catalog.FirstId),
            catalog.NextId,
            catalog.Replicas,
            catalog.Streams.Values.ToImmutableSortedDictionary(s => new StreamId(s.Id), s => $"{name}/{s.Name}"),
            [.. catalog.Nodes.Values.Where(n => n.IsMember).Select(n => new Member(new NodeId(n.Id), MemberKind.Voter, n.Address))])
        {
            HasSmallTokens = catalog.HasSmallTokens,
        };
    }

    /// <summary>
    /// Places a restored catalog's tenants on the nodes of its listing, round robin. The result depends on nothing but the arguments, so
    /// every node of the new cluster gets the same.
    /// </summary>
    /// <returns>The catalog's state at <paramref name="index"/>, and the members of each stream.</returns>
    public static (byte[] State, Dictionary<StreamId, ImmutableArray<Member>> Members) Place(CatalogListing listing, LogIndex index)
    {
        CatalogNode[] nodes =
        [
            .. listing.Nodes.Where(m => m.Kind != MemberKind.LogOnly).OrderBy(m => m.Id)
                .Select(m => new CatalogNode(m.Id.Value, m.Address) { IsMember = true }),
        ];
        CatalogState state = new()
        {
            Index = index.Value,
            FirstId = listing.Key.First,
            NextId = listing.NextId,
            HasSmallTokens = listing.HasSmallTokens,
            Replicas = listing.Replicas > 0 ? listing.Replicas : CatalogState.DefaultReplicas,
            Nodes = nodes.ToImmutableSortedDictionary(n => n.Id, n => n),
        };
        int copies = Math.Min(state.Replicas, nodes.Length);
        Dictionary<StreamId, ImmutableArray<Member>> members = [];
        foreach ((StreamId id, string name) in listing.Streams)
        {
            // Round robin, so that no node has two more than another.
            CatalogNode[] chosen = [.. Enumerable.Range(members.Count * copies, copies).Select(turn => nodes[turn % nodes.Length])];
            members.Add(id, [.. chosen.Select(n => new Member(new NodeId(n.Id), MemberKind.Voter, n.Address))]);

            // Only version 0 may be founded, so nodes that were not restored wait for the data.
            Placement placement = new(id.Value, name[(listing.Key.Name.Length + 1)..], [.. chosen.Select(n => n.Id)]);
            state = state.Replace(null, placement with { Version = 1, IsSettled = true });
        }

        return (CatalogStateMachine.Encode(state), members);
    }
}
