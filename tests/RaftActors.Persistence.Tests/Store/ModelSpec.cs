using RaftActors.Persistence.Format;
using RaftActors.Tests.Shared;
using static RaftActors.Persistence.Tests.Store.LocalJournal;

namespace RaftActors.Persistence.Tests.Store;

/// <summary>Random commands. <c>RAFT_SEED</c> repeats a run.</summary>
[Trait("Tier", "Quick")]
public sealed class ModelSpec : IDisposable
{
    private static readonly string[] Ids = ["a", "b", "c", "d/ü"];
    private static readonly string[] Tags = ["x", "y", "z"];

    private readonly LocalJournal _journal = new();
    private readonly Random _random = new(TestSeed.Fresh());
    private readonly List<StoredEvent> _events = [];
    private readonly Dictionary<string, long> _highest = [];
    private readonly Dictionary<string, long> _writers = [];
    private readonly SortedSet<(string Id, long Number)> _snapshots = [];
    private long _head;

    [Fact]
    [Trait("Tier", "Full")]
    public void The_journal_must_answer_like_a_list_of_events()
    {
        for (int round = 1; round <= 120; round++)
        {
            (Operation Operation, OutcomeKind Expected)[] steps = [.. Enumerable.Range(0, _random.Next(1, 150)).Select(_ => Next())];
            Assert.Equal(steps.Select(step => step.Expected), _journal.Apply(steps.Select(step => step.Operation)));
            RepairOne();
            Compare(Pick(Ids), _random.Next(2) == 0 ? null : Pick(Tags));
            if (round % 40 == 0)
            {
                _journal.ReplaceLeader();
            }
        }

        _journal.Cluster.Advance(TimeSpan.FromSeconds(20));
        _journal.Cluster.AssertAllAppliedEqual();
        Assert.Equal(_events.Select(Text), _journal.ReadAll(bounds => new Request.EventsInOrder(null, bounds)).Select(Text));
        Assert.Equal(_events.Count, _journal.Count(_journal.Leader, "events"));
        Assert.Equal(_events.Sum(e => TagsOf(e).Length), _journal.Count(_journal.Leader, "tags"));
    }

    [Fact]
    public void Outcomes_and_content_must_not_depend_on_where_a_member_ends_its_batches()
    {
        using BareJournal eager = new(), lazy = new();
        byte[] large = Record(Content.Of(new byte[Limits.Inline]), "x");
        for (int round = 0; round < 1500; round++)
        {
            Operation[] operations =
            [
                .. Enumerable.Range(0, _random.Next(8)).Select(_ => Next().Operation),
                Write($"new {_random.Next(round)}", 1, _random.Next(100) == 0 ? Enumerable.Repeat(large, 70) : [Record(Content.Of([]))]),
                .. Enumerable.Repeat(new Operation.Sweep(), _random.Next(20) == 0 ? 1 : 0),
            ];

            // Commands that are undone: after they have changed something, and after they have had the pending rows written.
            if (_random.Next(5) == 0)
            {
                lazy.Apply(Command([.. operations, Write("cut", 1, [large[..^1]])]), keepChanges: true);
                lazy.Apply(Command(operations), keepChanges: false);
            }

            Assert.Equal(eager.Apply(Command(operations), keepChanges: true), lazy.Apply(Command(operations), keepChanges: true));
            eager.NextBatch();
            if (_random.Next(50) == 0)
            {
                lazy.NextBatch();
            }
            else if (_random.Next(50) == 0)
            {
                Assert.Equal(eager.Store.Digest, lazy.Store.Digest);
            }
        }

        Assert.Equal(eager.Store.Digest, lazy.Store.Digest);
    }

    [Fact]
    [Trait("Tier", "Full")]
    public void Malformed_commands_and_requests_must_be_rejected_and_stop_no_member()
    {
        byte[] record = Record(Content.Of([1]), "x");
        Assert.Throws<CommandRejectedException>(() => _journal.Cluster.Propose<byte[]>(_journal.Leader, new byte[] { 1, 99 }));
        Assert.Throws<CommandRejectedException>(() => _journal.Apply(Write("whole", 1, [record]), Write("cut", 1, [record[..^1]])));
        Assert.Throws<CommandRejectedException>(() => _journal.Cluster.Query<byte[]>(_journal.Leader, "text"));
        Assert.Equal(0, _journal.HighestOf("whole"));
        Assert.All(
            _journal.Apply(
                Write("a", 1, [record, record]) with { Last = 1 },
                new Operation.PutPart(0, 0, default),
                new Operation.ImportDeletion("a", 1),
                new Operation.MarkImport("", long.MaxValue)),
            kind => Assert.Equal(OutcomeKind.Invalid, kind));

        PageBounds bounds = new(1, 500, 1, 1000);
        Request[] requests =
        [
            new Request.EventsOfId("a", bounds), new Request.EventsInOrder("x", bounds), new Request.Ids(bounds),
            new Request.CountBack("x", 500, 3), new Request.NextSnapshots("a", 1, 1000), new Request.Parts(1, 0, 1),
        ];
        for (int i = 0; i < 400; i++)
        {
            byte[] command = Damaged(Command(Next().Operation, Next().Operation));
            AssertAnsweredOrRejected(() => _journal.Cluster.Propose<byte[]>(_journal.Leader, command));
            AssertAnsweredOrRejected(() => _journal.Cluster.Query<byte[]>(_journal.Leader, Damaged(Pick(requests).Encode())));
        }

        _journal.Do(new Operation.MarkImport("", 0));
        _journal.Do(Write("afterwards", 1, [record]));
        _journal.Cluster.AssertAllAppliedEqual();

        static void AssertAnsweredOrRejected(Action call) =>
            Assert.True(Xunit.Record.Exception(call) is null or CommandRejectedException);
    }

    public void Dispose() => _journal.Dispose();

    private static string[] TagsOf(StoredEvent stored) => EventRecord.Decode(stored.Record).Tags;

    private static string Text(StoredEvent e) => $"{e.Offset} {e.Id} {e.SequenceNr} {Convert.ToHexString(e.Record)}";

    private T Pick<T>(T[] choices) => choices[_random.Next(choices.Length)];

    private byte[] Damaged(byte[] bytes)
    {
        int at = _random.Next(Math.Min(bytes.Length, 60));
        return _random.Next(4) switch
        {
            0 => bytes[..at],
            1 => [.. bytes[..at], .. Binary.Encode(to => to.WriteNumbers(Pick([-1, long.MinValue, long.MaxValue]))), .. bytes[(at + 1)..]],
            _ => [.. bytes[..at], (byte)_random.Next(256), .. bytes[(at + 1)..]],
        };
    }

    /// <summary>Also applies the operation to the model.</summary>
    private (Operation Operation, OutcomeKind Expected) Next()
    {
        string id = Pick(Ids);
        (long highest, long writer, long number) = (_highest.GetValueOrDefault(id), _writers.GetValueOrDefault(id, 1), _random.Next(20));
        switch (_random.Next(300))
        {
            case 0:
                long to = _random.Next(4) == 0 ? long.MaxValue : _random.NextInt64(highest + 1);
                _events.RemoveAll(e => e.Id == id && e.SequenceNr <= to);
                return (new Operation.DeleteEvents(id, to), OutcomeKind.Done);
            case < 4:
                _snapshots.RemoveWhere(s => s.Id == id && s.Number >= number);
                return (new Operation.DeleteSnapshots(new(id, number, long.MaxValue, 0, 1)), OutcomeKind.Done);
            case < 10:
                _snapshots.Add((id, number));
                return (new Operation.SaveSnapshot(new(id, number, 1, new(1, "", Content.Of([1])))), OutcomeKind.Done);
            case < 20:
                return (Write(id, highest, [Record(Content.Of([]))], writer), OutcomeKind.StaleWriter);
            case < 30 when writer > 2:
                return (Write(id, highest + 1, [Record(Content.Of([]))], writer - 1), OutcomeKind.StaleWriter);
            case < 35:
                writer++;
                break;
        }

        // A gap, as after a rejected event.
        long first = highest + (_random.Next(10) == 0 ? 2 : 1);
        byte[][] records =
        [
            .. Enumerable.Range(0, _random.Next(10) == 0 ? _random.Next(1, 20) : 1)
                .Select(_ => Record(Content.Of([(byte)_random.Next()]), [.. Tags.Where(_ => _random.Next(3) == 0)])),
        ];
        _events.AddRange(records.Select((record, i) => new StoredEvent(++_head, id, first + i, record)));
        (_highest[id], _writers[id]) = (first + records.Length - 1, writer);
        return (Write(id, first, records, writer), OutcomeKind.Done);
    }

    /// <summary>Removes or replaces an event, often a recent one.</summary>
    private void RepairOne()
    {
        if (_events.Count == 0)
        {
            return;
        }

        int index = _events.Count - 1 - _random.Next(Math.Min(_events.Count, Pick([1, 30, int.MaxValue])));
        StoredEvent old = _events[index];
        Payload? payload = _random.Next(3) == 0 ? new Payload(2, "new", Content.Of([1, 2])) : null;
        _journal.Operate(new Repair.OfEvent(old.Id, old.SequenceNr, Repair.HashOf(old), payload, ""));
        _events.RemoveAt(index);
        if (payload is not null)
        {
            _events.Insert(index, old with { Record = (EventRecord.Decode(old.Record) with { Payload = payload.Value }).Encode() });
        }
    }

    private void Compare(string id, string? tag)
    {
        long highest = _highest.GetValueOrDefault(id);
        (long after, long count, int bytes) = (_random.NextInt64(highest + 2), _random.Next(500), _random.Next(1000, 20_000));
        Assert.Equal(highest, _journal.HighestOf(id));
        Assert.Equal(_events.Count(e => e.Id == id), _journal.Usage(id, withBytes: false).Sum(usage => usage.Events));
        Assert.Equal(
            _events.Where(e => e.Id == id && e.SequenceNr > after && e.SequenceNr <= after + count).Select(e => Text(e with { Id = "" })),
            _journal.ReadAll(bounds => new Request.EventsOfId(id, bounds), after, after + count, bytes).Select(Text));

        after = _random.NextInt64(_head + 1);
        Assert.Equal(
            _events.Where(e => e.Offset > after && e.Offset <= after + count && (tag is null || TagsOf(e).Contains(tag))).Select(Text),
            _journal.ReadAll(bounds => new Request.EventsInOrder(tag, bounds), after, after + count, bytes).Select(Text));

        byte[] latest = _journal.Ask(new Request.Snapshot(new(id, 0, long.MaxValue, 0, 1)));
        Assert.Equal(
            _snapshots.Where(s => s.Id == id).Select(s => s.Number).TakeLast(1),
            Binary.Decode(latest, from => from.ReadList(SnapshotRecord.Read)).Select(s => s.SequenceNr));
    }
}
