using System.Collections.Immutable;
using System.Text.Json;
using RaftActors.Internal.Backup;
using RaftActors.Internal.NodeServices;

namespace RaftActors.Hosting.Catalog;

/// <summary>Reads a catalog in a backup, and writes the one of a restored cluster. The runtime finds this class by its name.</summary>
internal sealed class CatalogBackups : ICatalogFormat
{
    private static readonly RaftCatalogOptions Defaults = new();

    public static CatalogKey KeyOf(string name, uint first) => new(name, first, first + (CatalogState.IdCount - 1));

    public StreamId StreamOf(string catalog) => RaftStreamOptions.IdOf(catalog);

    public CatalogKey? GuessCatalog(StreamId id, string name) => Enumerable.Range(0, name.Length)
        .Where(at => name[at] == '/' && !string.IsNullOrWhiteSpace(name[..at]) && id != RaftStreamOptions.IdOf(name))
        .Select(at => KeyOf(name[..at], Defaults.FirstIdOf(name[..at])))
        .FirstOrDefault(key => key.Owns(id, name));

    public bool IsCommand(ReadOnlySpan<byte> entry) => CatalogStateMachine.IsCommand(entry);

    public bool IsState(ReadOnlySpan<byte> start) => CatalogStateMachine.IsSnapshot(start);

    public async Task<CatalogListing?> ReadAsync(string name, Stream? state, IEnumerable<byte[]> commands)
    {
        CatalogStateMachine machine = new(static _ => { });
        try
        {
            if (state is not null)
            {
                await machine.LoadSnapshotAsync(state, CancellationToken.None).ConfigureAwait(false);
            }

            foreach (byte[] command in commands)
            {
                machine.Apply(command, 0);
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
            KeyOf(name, catalog.FirstId),
            catalog.NextId,
            catalog.Replicas,
            catalog.Streams.Values.ToImmutableSortedDictionary(s => new StreamId(s.Id), s => $"{name}/{s.Name}"),
            [.. catalog.Nodes.Values.Where(n => n.IsMember).Select(n => new Member(new NodeId(n.Id), MemberKind.Voter, n.Address))]);
    }

    public (byte[] State, Dictionary<StreamId, ImmutableArray<Member>> Members) Place(CatalogListing listing, LogIndex index)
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
            Replicas = listing.Replicas > 0 ? listing.Replicas : Defaults.Replicas,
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
