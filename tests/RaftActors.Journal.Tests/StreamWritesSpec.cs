using System.Collections.Concurrent;
using Akka.Actor;
using Akka.Configuration;
using Akka.Dispatch;
using Akka.Dispatch.MessageQueues;
using Akka.Persistence;
using Akka.Persistence.Journal;
using RaftActors.Journal.Wal;

namespace RaftActors.Journal.Tests;

/// <summary>How the events of a stream reach the write-ahead log, and come back at a start.</summary>
[Trait("Tier", "Quick")]
public sealed class StreamWritesSpec : IDisposable
{
    private static readonly string Recorded = $$"""
        recorded { type = Dispatcher, mailbox-type = "{{typeof(RecordingMailbox).FullName}}, RaftActors.Journal.Tests" }
        raft-actors.journal.wal.plugin-dispatcher = recorded
        """;

    private static readonly string Adapted = $$"""
        raft-actors.journal.wal {
          event-adapters.same = "{{typeof(SameEvent).FullName}}, RaftActors.Journal.Tests"
          event-adapter-bindings { "RaftActors.Persistence.JournaledEntries, RaftActors" = same }
        }
        """;

    private readonly TestFolder _folder = new();

    public void Dispose() => _folder.Dispose();

    [Fact]
    public async Task A_stream_must_bypass_Akka_Persistence_unless_it_has_an_event_adapter_and_store_the_same_either_way()
    {
        Assert.DoesNotContain(typeof(WriteMessages), await WriteAsync(""));
        Assert.Contains(typeof(WriteMessages), await WriteAsync(Adapted));
        Assert.Contains(typeof(GroupCommit.Round), await WriteAsync(""));

        await using WriteAheadLog log = await TestFolder.OpenAsync(_folder.Settings with { SegmentSize = 256 * 1024 });
        List<StoredEvent> events = [];
        await log.ReadAsync(Assert.Single(log.PersistenceIds()), 0, long.MaxValue, long.MaxValue, events.Add);
        Assert.Equal(TestFolder.Numbers(1, events.Count), events.Select(e => e.SequenceNr));
        StoredEvent[] commands = [.. events.Where(e => e.Payload.Length > 5000)];
        Assert.Equal(3, commands.Select(e => Guid.Parse(e.Writer)).Distinct().Count());
        Assert.Single(commands.Select(e => (e.SerializerId, e.Manifest, e.AdapterManifest, e.Payload.Length, e.Ticks > 0)).Distinct());
    }

    [Fact]
    public async Task A_rejected_write_must_fail_the_stream_and_leave_a_journal_that_recovers()
    {
        await using (OneNode node = await StartAsync("raft-actors.journal.wal.max-atomic-write-bytes = 8k"))
        {
            StreamStatus failed = await node.WriteUntilFailedAsync(10_000);
            Assert.Contains("the journal rejected a write", failed.FailureReason, StringComparison.Ordinal);
        }

        await using OneNode again = await StartAsync("");
        Assert.IsType<ProposalCommitted>(await again.WriteAsync(10_000));
    }

    [Theory]
    [InlineData("off", 30, 100, 1)]
    [InlineData("lz4", 10, 1_000_000, 3)]
    public async Task A_start_must_read_pages_of_a_bounded_size_in_memory(string compression, int entries, int bytes, int pages)
    {
        string hocon = $"{Recorded}\nraft-actors.stream-defaults.compression = {compression}";
        ulong hash;
        await using (OneNode node = await StartAsync(hocon))
        {
            for (int i = 0; i < entries; i++)
            {
                Assert.IsType<ProposalCommitted>(await node.WriteAsync(bytes));
            }

            // Small events behind a page that is full.
            Assert.IsType<ProposalCommitted>(await node.WriteAsync());
            hash = (await node.Stream.GetStatusAsync()).StateHash;
        }

        RecordingMailbox.Seen.Clear();
        await using OneNode again = await StartAsync(hocon);

        Assert.IsType<ReadCompleted>(await again.Stream.ReadBarrierAsync());
        Assert.Equal(hash, (await again.Stream.GetStatusAsync()).StateHash);
        Assert.Equal(pages, RecordingMailbox.Seen.Count(type => type == typeof((ReplayMessages, Func<IPersistentRepresentation, bool>))));
    }

    private Task<OneNode> StartAsync(string hocon) =>
        OneNode.StartAsync(ConfigurationFactory.ParseString(hocon).WithFallback(Plugins.Config(_folder.Path)));

    /// <returns>The types of the messages that the journal's actor got.</returns>
    private async Task<Type[]> WriteAsync(string hocon)
    {
        RecordingMailbox.Seen.Clear();
        await using OneNode node = await StartAsync($"{Recorded}\n{hocon}");
        Assert.IsType<ProposalCommitted>(await node.WriteAsync(5000));
        return [.. RecordingMailbox.Seen];
    }

    public sealed class SameEvent : IEventAdapter
    {
        public string Manifest(object evt) => "";

        public object ToJournal(object evt) => evt;

        public IEventSequence FromJournal(object evt, string manifest) => EventSequence.Single(evt);
    }

    public sealed class RecordingMailbox(Settings settings, Config config)
        : MailboxType(settings, config), IProducesMessageQueue<UnboundedMessageQueue>
    {
        internal static ConcurrentQueue<Type> Seen { get; } = new();

        public override IMessageQueue Create(IActorRef owner, ActorSystem system) => new Recording();

        private sealed class Recording : IMessageQueue, IUnboundedMessageQueueSemantics
        {
            private readonly UnboundedMessageQueue _queue = new();

            public bool HasMessages => _queue.HasMessages;

            public int Count => _queue.Count;

            public void Enqueue(IActorRef receiver, Envelope envelope)
            {
                Seen.Enqueue(envelope.Message.GetType());
                _queue.Enqueue(receiver, envelope);
            }

            public bool TryDequeue(out Envelope envelope) => _queue.TryDequeue(out envelope);

            public void CleanUp(IActorRef owner, IMessageQueue deadletters) => _queue.CleanUp(owner, deadletters);
        }
    }
}
