using Akka.Actor;
using Akka.Event;
using RaftActors.Configuration;
using RaftActors.Databases;
using RaftActors.Internal.Diagnostics.LogLines;

namespace RaftActors.Internal.Members.Log.Databases;

/// <summary>
/// Lists the streams in the journal, and checks that they belong to this node. A member looks only under its own persistence id, so on
/// another node's data it would find nothing and begin empty. Thread-safe.
/// </summary>
internal sealed class StoredDataCheck(ActorSystem system, RaftSettings settings)
{
    private readonly ILoggingAdapter _log = Logging.GetLogger(system, typeof(RaftStreams));
    private readonly SemaphoreSlim _one = new(1, 1);
    private readonly HashSet<NodeId> _nodes = [];
    private JournalInventory? _inventory;
    private volatile ILookup<StreamId, NodeId>? _stored;

    /// <summary>The streams that had events before the first one started. Empty for a journal that cannot be listed.</summary>
    public IEnumerable<StreamId> Streams => _stored?.Select(stream => stream.Key) ?? [];

    /// <summary>Completes synchronously for journals that cannot be listed.</summary>
    /// <exception cref="DatabaseUnusableException">The journal belongs to another node.</exception>
    public async ValueTask RunAsync(StreamDefinition definition, CancellationToken cancellationToken)
    {
        (StreamId stream, NodeId node) = (definition.Id, definition.NodeId);
        await _one.WaitAsync(cancellationToken).ConfigureAwait(false);
        try
        {
            if (_stored is null)
            {
                _inventory = JournalInventory.Of(system, settings);
                _stored = await ReadAsync(cancellationToken).ConfigureAwait(false);
                if (_inventory is not null && _stored.Count == 0)
                {
                    FoundingLogLines.EmptyJournal(_log, node, _inventory.Place);
                }
            }
            else if (!OtherOwner(stream, node).IsNone)
            {
                // That node's data may have been deleted meanwhile.
                _stored = await ReadAsync(cancellationToken).ConfigureAwait(false);
            }

            if (OtherOwner(stream, node) is { IsNone: false } owner)
            {
                throw new DatabaseUnusableException(
                    $"{_inventory!.Place} belongs to node {owner}, and this is node {node}. Its data is intact: "
                    + "correct the node id or the data path, so that each node starts on its own data.");
            }

            _nodes.Add(node);
        }
        finally
        {
            _one.Release();
        }
    }

    private async ValueTask<ILookup<StreamId, NodeId>> ReadAsync(CancellationToken cancellationToken)
    {
        string[] ids = _inventory is null ? [] : await _inventory.ReadAsync().WaitAsync(cancellationToken).ConfigureAwait(false);
        return ids.Where(id => !PersistenceIds.NodeOf(id).IsNone).ToLookup(PersistenceIds.StreamOf, PersistenceIds.NodeOf);
    }

    // Code may run several members, or give each stream another node id. A configured node id holds for the whole journal.
    private NodeId OtherOwner(StreamId stream, NodeId node)
    {
        IEnumerable<NodeId> owners = _stored!.Contains(stream) || node != settings.NodeId ? _stored[stream] : _stored.SelectMany(s => s);
        return owners.Any(owner => owner == node || _nodes.Contains(owner)) ? NodeId.None : owners.FirstOrDefault();
    }
}
