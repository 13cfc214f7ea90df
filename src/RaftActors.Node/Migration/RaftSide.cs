using Akka.Actor;
using RaftActors.Hosting;
using RaftActors.Internal.Operations.State;
using RaftActors.Node.Commands;
using RaftActors.Node.Watching;
using RaftActors.Persistence.Client;
using RaftActors.Persistence.Format;
using RaftActors.Protocol;

namespace RaftActors.Node.Migration;

/// <summary>The replicated journal, through the client that its plugins use.</summary>
/// <param name="journal">The client.</param>
/// <param name="stream">The stream's name.</param>
/// <param name="repair">Makes a change as an operator.</param>
internal sealed class RaftSide(JournalClient journal, string stream, Func<Repair, Task> repair) : IJournalSide
{
    public string Name => $"stream {stream}";

    public bool CommitsOutOfOrder => false;

    public bool KeepsWriters => true;

    /// <exception cref="NodeUnreachableException">No node answers, or none runs the stream.</exception>
    public static async Task<RaftSide> ConnectAsync(ExtendedActorSystem system, AskedNodes nodes, string stream)
    {
        (string node, StreamId id, string name) = await FindAsync(nodes, stream).ConfigureAwait(false);
        await nodes.EnsureOneClusterAsync(id).ConfigureAwait(false);
        using CancellationTokenSource limit = new(nodes.Timeout);
        try
        {
            // The client is told the leader's address with the name of its actor system, so all addresses must have that form.
            IActorRef supervisor = await system.ActorSelection($"{FullAddress(node, nodes.SystemName)}/user/raft")
                .ResolveOne(Timeout.InfiniteTimeSpan, limit.Token).ConfigureAwait(false);
            JournalClient client = new(system, new StreamClientOptions
            {
                Stream = id,
                Members = [.. nodes.Addresses.Select(address => FullAddress(address, supervisor.Path.Address.System))],
                Timeout = nodes.Timeout < PersistenceSettings.MaxTimeout ? nodes.Timeout : PersistenceSettings.MaxTimeout,
            });
            await client.ReadStatusAsync(limit.Token).ConfigureAwait(false);
            RemoteState state = new TargetNode(nodes.Admin, node, nodes.SystemName, nodes.Timeout, null).StateOf(id.ToString());
            return new RaftSide(client, name, change => state.ChangeAsync(change.Encode(), CancellationToken.None));
        }
        catch (Exception e) when (e is OperationCanceledException or ActorNotFoundException)
        {
            throw new NodeUnreachableException(
                $"Stream {name} did not answer within {nodes.Timeout.TotalSeconds:0.#} s. Check that it has a leader.", e);
        }
        catch (QueryFailedException e)
        {
            throw new MigrationException(
                $"Stream {name} cannot be read: {e.Answer.Reason.TrimEnd('.')}. If the nodes have TLS roles, the tool's certificate must "
                + "be among both their Operators and their Clients.",
                inner: e);
        }
        catch (Exception e) when (e is RaftActorsException or FormatException or InvalidCastException)
        {
            throw new MigrationException($"Stream {name} is not a journal of RaftActors.Persistence: {e.Message}", inner: e);
        }

        string FullAddress(string address, string systemName) => address.Contains("://", StringComparison.Ordinal)
            ? address
            : $"{system.Provider.DefaultAddress.Protocol}://{systemName}@{address}";
    }

    public async Task<string> ReadMarkAsync() => (await journal.ReadStatusAsync(default).ConfigureAwait(false)).Importing;

    public Task<long> ReadLastOffsetAsync() => ReadHeadAsync();

    public async Task<long> ReadHeadAsync() => (await journal.ReadStatusAsync(default).ConfigureAwait(false)).Head;

    public IAsyncEnumerable<IReadOnlyList<CopiedEvent>> ReadEventsAsync(long after) => DownloadAsync<CopiedEvent>(
        last => journal.Pages.EventsInOrder(null, last?.Offset ?? after, isLive: false, default).Select(static page =>
            page.Items.Select(static e => new CopiedEvent(e.Offset, e.Id, e.SequenceNr, EventRecord.Decode(e.Record)))),
        static e => e.Record.Payload,
        static (e, payload) => e with { Record = e.Record with { Payload = payload } },
        static e => e.ToString());

    // An ID whose events were all rejected has no number to keep.
    public IAsyncEnumerable<IReadOnlyList<StoredId>> ReadIdsAsync() => journal.Pages.Ids(isLive: false, default)
        .Select(static IReadOnlyList<StoredId> (page) => [.. page.Items.Where(static id => id.Highest > 0)]);

    public IAsyncEnumerable<IReadOnlyList<SnapshotRecord>> ReadSnapshotsAsync() => DownloadAsync<SnapshotRecord>(
        journal.ReadSnapshotsAsync, static s => s.Payload, static (s, payload) => s with { Payload = payload }, Describe);

    public async Task<bool> TryBeginAsync(string source) =>
        await journal.Connection.ProposeAsync([new Operation.BeginImport(source).Encode()]).ConfigureAwait(false)
            is [{ Kind: OutcomeKind.Done }];

    public Task FinishAsync(long head) => ProposeAsync([new Operation.MarkImport("", head)]);

    public async Task AppendAsync(IReadOnlyList<CopiedEvent> events)
    {
        foreach (CopiedEvent next in events)
        {
            int metadata = next.Record.MeasureMetadata();
            Check(next.Id, metadata, (long)metadata + next.Record.Payload.Content.Length, Limits.AtomicWrite, next.ToString);
        }

        await ProposeAsync(await Task.WhenAll(events.Select(UploadAsync)).ConfigureAwait(false)).ConfigureAwait(false);

        async Task<Operation> UploadAsync(CopiedEvent e)
        {
            EventRecord record = e.Record with { Payload = await journal.Blobs.StoreAsync(e.Record.Payload).ConfigureAwait(false) };
            return new Operation.ImportEvent(new StoredEvent(e.Offset, e.Id, e.SequenceNr, record.Encode()));
        }
    }

    public Task DeleteEventsAsync(IReadOnlyList<StoredId> ids)
    {
        foreach (StoredId id in ids)
        {
            Check(id.Id, 0, 0, 0, () => $"the deletion of '{id.Id}' up to {id.DeletedTo}");
        }

        return ProposeAsync([.. ids.Select(static id => new Operation.ImportDeletion(id.Id, id.DeletedTo))]);
    }

    public async Task RaiseHighestAsync(IReadOnlyList<StoredId> ids)
    {
        foreach (StoredId[] some in ids.Chunk(Limits.OperationsInCommand))
        {
            await repair(new Repair.RaiseHighest(some)).ConfigureAwait(false);
        }
    }

    public Task AddSnapshotsAsync(IReadOnlyList<SnapshotRecord> snapshots)
    {
        foreach (SnapshotRecord next in snapshots)
        {
            int metadata = Binary.Utf8.GetByteCount(next.Payload.Manifest);
            Check(next.Id, metadata, next.Payload.Content.Length, Limits.Snapshot, () => Describe(next));
        }

        return Task.WhenAll(snapshots.Select(journal.Snapshots.SaveAsync));
    }

    public Task DeleteSnapshotsAsync(IReadOnlyList<SnapshotRecord> snapshots) => Task.WhenAll(snapshots.Select(s =>
        journal.Snapshots.DeleteAsync(new SnapshotRange(s.Id, s.SequenceNr, s.SequenceNr, long.MinValue, long.MaxValue))));

    private static string Describe(SnapshotRecord snapshot) => $"snapshot {snapshot.SequenceNr} of '{snapshot.Id}'";

    /// <summary>The first node that runs the stream. The others may be down.</summary>
    private static async Task<(string Node, StreamId Id, string Name)> FindAsync(AskedNodes nodes, string stream)
    {
        // Separate voters may have the ID that the name stands for, and not the name.
        StreamId meant = StreamOption.IdIn(stream) ?? RaftStreamOptions.IdOf(stream);
        List<NodeAnswer> others = [];
        Task<NodeAnswer>[] questions = [.. nodes.Addresses.Select(address => nodes.AskAsync(address, default))];
        await foreach (Task<NodeAnswer> asked in Task.WhenEach(questions).ConfigureAwait(false))
        {
            NodeAnswer answer = await asked.ConfigureAwait(false);
            if (answer.Reports.FirstOrDefault(report => report.StreamId == meant.Value || report.Stream == stream) is { } member)
            {
                return member.StreamId == meant.Value
                    ? (answer.Address, meant, member.Name)
                    : throw new MigrationException(
                        $"Stream {stream} has the ID {member.StreamId}, and applications look for it under {meant.Value}. Remove its id "
                        + "from raft-actors.streams on the voters.",
                        ExitCode.Configuration);
            }

            others.Add(answer);
        }

        string why = string.Join(' ', others.Select(other => other.Trouble ?? $"{other.Address} has no stream '{stream}'."));
        throw new NodeUnreachableException(why) { HasAnswered = others.Exists(static other => !other.IsSilent) };
    }

    private static void Check(string id, int metadata, long size, int maxSize, Func<string> describe)
    {
        try
        {
            Refusals.CheckId(id);
            Refusals.CheckLimit(metadata, Limits.Metadata, "Its tags and manifests");
            Refusals.CheckLimit(size, maxSize, "It");
        }
        catch (RaftActorsException e)
        {
            throw new MigrationException(
                $"Cannot import {describe()}. {e.Message} Change or delete it in the source, and run the command again.", inner: e);
        }
    }

    /// <summary>Fills in the large values, and cuts the pages to size.</summary>
    private async IAsyncEnumerable<IReadOnlyList<T>> DownloadAsync<T>(
        Func<T?, IAsyncEnumerable<IEnumerable<T>>> readAfter,
        Func<T, Payload> payloadOf,
        Func<T, Payload, T> fill,
        Func<T, string> describe)
        where T : class
    {
        (T? last, long missing, long bytes) = (null, 0, 0);
        List<T> page = [];
        for (bool isAtEnd = false; !isAtEnd;)
        {
            isAtEnd = true;
            await foreach (T item in readAfter(last).ReadAheadAsync().SelectMany(static items => items).ConfigureAwait(false))
            {
                Payload payload = payloadOf(item);
                if (await journal.Blobs.LoadAsync(payload.Content, waitsForever: false, default).ConfigureAwait(false) is not { } content)
                {
                    // It was deleted or replaced since its page was read, unless that page names it again.
                    missing = payload.Content.Blob != missing
                        ? payload.Content.Blob
                        : throw new MigrationException($"In {Name}, {describe(item)} is incomplete on the member that answers.");
                    isAtEnd = false;
                    break;
                }

                last = item;
                page.Add(payload.Content.IsBlob ? fill(item, payload with { Content = Content.Of(content) }) : item);
                if ((bytes += content.Length) >= Pages.MaxBytes || page.Count == Pages.MaxItems)
                {
                    yield return page;
                    (page, bytes) = ([], 0);
                }
            }
        }

        yield return page;
    }

    /// <summary>One command at a time: one that overtook another would leave a hole below the offset at which the copy resumes.</summary>
    private async Task ProposeAsync(IReadOnlyList<Operation> operations)
    {
        byte[][] encoded = [.. operations.Select(static operation => operation.Encode())];
        for (int first = 0, end; first < encoded.Length; first = end)
        {
            end = first + journal.Connection.CountThatFit(encoded.Skip(first));
            Outcome[] outcomes = await journal.Connection.ProposeAsync(encoded[first..end]).ConfigureAwait(false);
            for (int i = 0; i < outcomes.Length; i++)
            {
                if (outcomes[i].Kind != OutcomeKind.Done)
                {
                    await ExplainAsync(operations[first + i], outcomes[i]).ConfigureAwait(false);
                }
            }
        }
    }

    /// <summary>Throws, unless the event is there already: the last command of a killed run may be applied during the next.</summary>
    private async Task ExplainAsync(Operation operation, Outcome outcome)
    {
        if (operation is not Operation.ImportEvent { Event: var refused } || outcome.Kind != OutcomeKind.StaleWriter)
        {
            throw new MigrationException($"The import was refused by {Name} ({outcome.Kind}). Check that no other runs, and run it again.");
        }

        if (!await journal.Pages.EventsOf(refused.Id, refused.SequenceNr, refused.SequenceNr, isLive: false, default)
            .AnyAsync(page => page.Items.Any(stored => stored.Offset == refused.Offset), default).ConfigureAwait(false))
        {
            throw new MigrationException(
                $"Cannot import event {refused.SequenceNr} of '{refused.Id}' at offset {refused.Offset}: its event {outcome.Highest} has a "
                + "lower offset. Numbers must ascend with offsets. Fix that in the source, and start over with an empty destination.");
        }
    }
}
