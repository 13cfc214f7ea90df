using RaftActors.Persistence.Format;
using Xunit.Abstractions;
using static RaftActors.Persistence.Tests.Store.LocalJournal;

namespace RaftActors.Persistence.Tests.Store;

/// <summary>Commands at the edges of what actors can send.</summary>
[Trait("Tier", "Quick")]
public sealed class OddCommandsSpec : IDisposable
{
    private static readonly byte[] Event = Record(Content.Of([1]), "tag");

    private readonly LocalJournal _journal = new();

    public OddCommandsSpec(ITestOutputHelper output) => output.WriteLine($"{_journal.Cluster}");

    [Fact]
    public void A_full_command_of_new_entities_must_keep_apart_ids_that_SQL_could_confuse()
    {
        string[] odd = ["", " ", "\0", "a", "A", "a ", "a\0b", "a\0c", "\ufeffa", "1", "01", "1.0", "%", "'", "\U0001F600"];
        string[] ids = [.. odd, .. Enumerable.Range(odd.Length, Limits.OperationsInCommand - odd.Length).Select(i => $"id {i}")];

        _journal.Do(ids.Select(id => Write(id, 1, [Record(Content.Of([]), id)])));

        Assert.Equal(ids, _journal.ReadAll(bounds => new Request.EventsInOrder(null, bounds)).Select(e => e.Id), StringComparer.Ordinal);
        Assert.All(odd, id => Assert.Single(NumbersOf(id)));
        Assert.All(odd, tag => Assert.Single(_journal.ReadAll(bounds => new Request.EventsInOrder(tag, bounds))));
        _journal.Do(ids.Select(id => new Operation.DeleteEvents(id, 1)));
        AssertLeft(0);
    }

    [Fact]
    public void One_command_must_write_and_delete_many_runs_with_gaps_up_to_the_largest_number()
    {
        long[] numbers = [.. Enumerable.Range(1, 200).Select(i => i * (long.MaxValue / 201)), long.MaxValue];
        Operation[] writes = [.. numbers.Select(number => Write("a", number, [Event]))];

        _journal.Do([.. writes[..100], new Operation.DeleteEvents("a", long.MaxValue), .. writes[100..]]);

        Assert.Equal(numbers[100..], NumbersOf("a"));
        AssertLeft(101);
        _journal.Do(new Operation.DeleteEvents("a", long.MaxValue));
        AssertLeft(0);
        Assert.Equal(long.MaxValue, _journal.HighestOf("a"));
    }

    [Fact]
    public void An_event_with_more_tags_than_one_step_deletes_must_go()
    {
        byte[] record = Record(Content.Of([]), [.. Enumerable.Range(0, 1300).Select(i => $"{i:D4}")]);

        _journal.Do(Write("a", 1, [record, record, Event]), new Operation.DeleteEvents("a", 2));

        Assert.Empty(_journal.ReadAll(bounds => new Request.EventsInOrder("1299", bounds)));
        AssertLeft(1);
    }

    public void Dispose() => _journal.Dispose();

    private IEnumerable<long> NumbersOf(string id) =>
        _journal.ReadAll(bounds => new Request.EventsOfId(id, bounds)).Select(e => e.SequenceNr);

    private void AssertLeft(long events)
    {
        _journal.Cluster.Advance(TimeSpan.FromSeconds(5));
        _journal.Cluster.AssertAllAppliedEqual();
        NodeId leader = _journal.Leader;
        Assert.Equal(
            (events, events, 0), (_journal.Count(leader, "events"), _journal.Count(leader, "tags"), _journal.Count(leader, "deleting")));
    }
}
