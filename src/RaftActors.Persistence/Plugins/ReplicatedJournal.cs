using System.Collections.Immutable;
using Akka.Actor;
using Akka.Configuration;
using Akka.Persistence;
using Akka.Persistence.Journal;
using RaftActors.Persistence.Client;
using RaftActors.Persistence.Format;

namespace RaftActors.Persistence.Plugins;

/// <summary>The plugin <c>akka.persistence.journal.raft</c>.</summary>
internal sealed class ReplicatedJournal(Config config) : AsyncWriteJournal
{
    // Deserializing takes most of a recovery, so a second thread takes half of a page with at least this many events.
    private const int MinEventsToShare = 200;

    private readonly PluginClient _plugin = new(Context, config);
    private readonly OpenRecoveries _recoveries = OpenRecoveries.Of(Context.System);
    private readonly ActorSystem _system = Context.System;
    private readonly string _pluginId = Context.Self.Path.Name;

    // Akka names the recovering actor in its request, but not to ReplayMessagesAsync, which continues that request on another thread.
    private readonly AsyncLocal<SnapshotRange?> _newerSnapshots = new();

    private JournalClient Client => _plugin.Journal;

    public override async Task<long> ReadHighestSequenceNrAsync(
        string persistenceId, long fromSequenceNr, CancellationToken cancellationToken)
    {
        Refusals.CheckId(persistenceId);
        ShardingTimeouts.WarnIfTooShort(_system, persistenceId);
        await _plugin.OnlyVoterStarted.WaitAsync(cancellationToken).ConfigureAwait(false);
        ShardingJournal.Of(_system).WarnIfShared(_pluginId, persistenceId);
        return await Client.Events.ReadHighestAsync(persistenceId, cancellationToken).ConfigureAwait(false);
    }

    public override async Task ReplayMessagesAsync(
        IActorContext context,
        string persistenceId,
        long fromSequenceNr,
        long toSequenceNr,
        long max,
        Action<IPersistentRepresentation> recoveryCallback)
    {
        SnapshotRange? newer = _newerSnapshots.Value;
        IAsyncEnumerator<Page<StoredEvent>> pages = Client.Pages
            .EventsOf(persistenceId, fromSequenceNr, toSequenceNr, isLive: false, CancellationToken.None)
            .GetAsyncEnumerator(CancellationToken.None);
        await using (pages.ConfigureAwait(false))
        {
            Task<bool> next = max > 0 ? pages.MoveNextAsync().AsTask() : Task.FromResult(false);
            try
            {
                for (long? reached = null; max > 0 && await next.ConfigureAwait(false);)
                {
                    Page<StoredEvent> page = pages.Current;

                    // The next page is read while this one is deserialized.
                    next = page.Items.Count < max ? pages.MoveNextAsync().AsTask() : Task.FromResult(false);

                    // An actor may delete its first events for good. They are missing only if it would now load a snapshot that has them.
                    bool isOvertaken = reached is null
                        ? page.DeletedTo >= fromSequenceNr && newer is not null
                            && await Client.Snapshots.FindAsync(newer, CancellationToken.None).ConfigureAwait(false) is not null
                        : page.DeletedTo > reached;
                    reached = isOvertaken ? throw DeletedMeanwhile(persistenceId) : page.Position;
                    int count = (int)Math.Min(page.Items.Count, max);
                    int own = count < MinEventsToShare ? count : count / 2;
                    Task<Persistent?[]>? rest = own < count
                        ? Task.Run(() => TryDeserialize(persistenceId, page.Items, own, count), CancellationToken.None)
                        : null;
                    for (int i = 0; i < count; i++, max--)
                    {
                        Persistent? ready = i < own ? null : (await rest!.ConfigureAwait(false))[i - own];
                        ready ??= await LoadAsync(persistenceId, page.Items[i]).ConfigureAwait(false);
                        try
                        {
                            recoveryCallback(ready);
                        }
                        catch (Exception e)
                        {
                            // It runs the application's event adapters, which may throw anything.
                            _plugin.Unreadable.Log(persistenceId, page.Items[i], e);
                            throw;
                        }
                    }
                }
            }
            finally
            {
                await ((Task)next).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }
        }
    }

    public override async Task<PersistenceHealthCheckResult> CheckHealthAsync(CancellationToken cancellationToken = default) =>
        await PluginHealth.CheckAsync(Client, await base.CheckHealthAsync(cancellationToken).ConfigureAwait(false), cancellationToken)
            .ConfigureAwait(false);

    protected override bool AroundReceive(Receive receive, object message)
    {
        if (message is not ReplayMessages replay)
        {
            return base.AroundReceive(receive, message);
        }

        _newerSnapshots.Value = _recoveries.Take(replay.PersistentActor, replay.PersistenceId, replay.FromSequenceNr - 1);
        try
        {
            return base.AroundReceive(receive, message);
        }
        finally
        {
            _newerSnapshots.Value = null;
        }
    }

    protected override async Task<IImmutableList<Exception>> WriteMessagesAsync(
        IEnumerable<AtomicWrite> messages, CancellationToken cancellationToken)
    {
        // An actor's batch has one persistence ID and one writer, but the protocol does not promise that.
        List<(string Id, string Writer, List<SerializedWrite> Writes)> runs = new(1);
        List<Exception?> rejections = new(1);
        long now = _system.Scheduler.Now.UtcTicks;
        foreach (AtomicWrite write in messages)
        {
            IImmutableList<IPersistentRepresentation> events = (IImmutableList<IPersistentRepresentation>)write.Payload;
            string writer = events[0].WriterGuid;
            if (runs is not [.., var run] || (run.Id, run.Writer) != (write.PersistenceId, writer))
            {
                Refusals.CheckId(write.PersistenceId);
                runs.Add((write.PersistenceId, writer, new(1)));
            }

            rejections.Add(TrySerialize(events, now, out (long, EventRecord)[] records));
            runs[^1].Writes.Add(new SerializedWrite(write.LowestSequenceNr, write.HighestSequenceNr, records));
        }

        await (runs is [var only] ? WriteAsync(only) : Task.WhenAll(runs.ConvertAll(WriteAsync))).ConfigureAwait(false);
        return (rejections.Exists(static rejection => rejection is not null) ? ImmutableList.CreateRange(rejections) : null)!;
    }

    protected override Task DeleteMessagesToAsync(string persistenceId, long toSequenceNr, CancellationToken cancellationToken)
    {
        Refusals.CheckId(persistenceId);
        return Client.Events.DeleteAsync(persistenceId, toSequenceNr);
    }

    private static RaftActorsException DeletedMeanwhile(string id, string how = "deleted") =>
        new($"Events of '{id}' were {how} while it recovered, so its state would be incomplete. It has to recover again.");

    private Task WriteAsync((string Id, string Writer, List<SerializedWrite> Writes) run) =>
        Client.Events.WriteAsync(run.Id, run.Writer, run.Writes);

    private async ValueTask<Persistent> LoadAsync(string id, StoredEvent stored)
    {
        EventRecord record = EventRecord.Decode(stored.Record);
        byte[] bytes = await Client.Blobs.LoadAsync(record.Payload.Content, waitsForever: false, default).ConfigureAwait(false)
            ?? throw DeletedMeanwhile(id, "deleted or replaced");
        try
        {
            return Deserialize(id, stored, record, bytes);
        }
        catch (Exception e)
        {
            // The application's serializers may throw anything.
            _plugin.Unreadable.Log(id, stored, e);
            throw;
        }
    }

    /// <summary>Leaves out large events, and all from the first that fails, so that the replay meets that error in its turn.</summary>
    private Persistent?[] TryDeserialize(string id, IReadOnlyList<StoredEvent> page, int from, int end)
    {
        Persistent?[] events = new Persistent?[end - from];
        try
        {
            for (int i = from; i < end; i++)
            {
                EventRecord record = EventRecord.Decode(page[i].Record);
                Content content = record.Payload.Content;
                events[i - from] = content.IsBlob ? null : Deserialize(id, page[i], record, content.Inline.ToArray());
            }
        }
        catch (Exception)
        {
            // The application's serializers may throw anything.
        }

        return events;
    }

    private Persistent Deserialize(string id, StoredEvent stored, EventRecord record, byte[] bytes) => new(
        _plugin.Serializer.Deserialize(record.Payload, bytes),
        stored.SequenceNr,
        id,
        record.AdapterManifest,
        isDeleted: false,
        ActorRefs.NoSender,
        record.WriterGuid,
        record.Timestamp);

    /// <summary>Returns the reason if the write is rejected. It then has no records.</summary>
    private Exception? TrySerialize(IImmutableList<IPersistentRepresentation> events, long now, out (long, EventRecord)[] records)
    {
        try
        {
            Refusals.CheckLimit(events.Count, Limits.EventsInAtomicWrite, "An atomic write", "events");
            records = new (long, EventRecord)[events.Count];
            (int count, long bytes, long allTags) = (0, 0, 0);
            foreach (IPersistentRepresentation persistent in events)
            {
                (object value, string[] tags) = persistent.Payload is Tagged tagged
                    ? (tagged.Payload, tagged.Tags.ToArray())
                    : (persistent.Payload, []);
                Array.Sort(tags, StringComparer.Ordinal);
                Refusals.CheckLimit(allTags += tags.Length, Limits.TagsInAtomicWrite, "An atomic write", "tags on all its events");
                Array.ForEach(tags, Refusals.CheckTag);
                Payload payload = _plugin.Serializer.Serialize(value);
                EventRecord record = new(tags, now, persistent.WriterGuid, persistent.Manifest ?? "", payload);
                int metadata = record.MeasureMetadata();
                Refusals.CheckLimit(metadata, Limits.Metadata, "An event", "bytes of tags and manifests");
                Refusals.CheckLimit(bytes += metadata + record.Payload.Content.Length, Limits.AtomicWrite, "An event or an atomic write");
                records[count++] = (persistent.SequenceNr, record);
            }

            return null;
        }
        catch (Exception e)
        {
            // The application's serializers may throw anything.
            records = [];
            return e;
        }
    }
}
