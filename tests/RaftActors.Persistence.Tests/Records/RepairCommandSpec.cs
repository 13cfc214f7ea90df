using System.Text;
using System.Text.Json.Nodes;
using Akka.Persistence.Query;
using RaftActors.Persistence.Tests.Contract;
using RaftActors.Persistence.Tests.Migration;
using RaftActors.Persistence.Tests.Queries;
using RaftActors.Tests.Shared;
using RaftActors.Tests.Shared.Processes;
using static RaftActors.Persistence.Tests.Contract.Samples;

namespace RaftActors.Persistence.Tests.Records;

/// <summary>The tool shows and repairs the journal of a running service.</summary>
[Trait("Tier", "Extended")]
public sealed class RepairCommandSpec
{
    [Fact]
    public async Task The_command_in_the_error_must_lead_to_a_recovered_actor_and_a_query_that_goes_on()
    {
        await using HostCluster cluster = new(3, streams: akka => AddTo(akka).WithRaftPersistence());
        await cluster.StartAllAsync();
        await cluster.ElectAsync();
        using Readers readers = new(cluster.System(2));
        Incarnation actor = new(cluster.System(1), "cart-1");
        await actor.WriteAsync("one", Coin.Unreadable, Basket.Unreadable, new Basket("last"));

        string[] show = await AdviceAsync(actor.RecoverAsync);
        (await Tool.RunAsync([.. show, "--table"])).MustBe(0, "manifest          unreadable");
        await ConfirmAsync(["persistence", "replace", .. show[2..], "--manifest", "euro"], "manifest          euro");
        Task Query() => readers.EventsAsync(readers.Journal.CurrentEventsByTag("basket"));
        show = CommandIn((await Assert.ThrowsAsync<RaftActorsException>(Query)).Message);
        Assert.Equal(show.Take(4), (await AdviceAsync(actor.RecoverAsync)).Take(4));
        await ConfirmAsync(["persistence", "remove", .. show[2..]], "tags              basket");

        Reader<EventEnvelope> live = readers.Start(readers.Journal.EventsByTag("basket"));
        Assert.Equal(["one", new Coin("euro"), "last v2"], await actor.RecoverAsync());
        await actor.WriteAsync(new Basket("next"));
        Assert.Equal([4, 5], (await live.TakeAsync(2)).Select(e => e.SequenceNr));
        await cluster.LoggedAsync("removed event 3 of 'cart-1' at offset 3");
        (await Tool.RunAsync(show)).MustBe(1, "There is no event at offset 3.");

        await actor.SaveAsync(5, Coin.Unreadable);
        await actor.DeleteAsync(5);
        show = await AdviceAsync(() => actor.LoadAsync());
        await ConfirmAsync(["persistence", "remove", .. show[2..]], "the events up to 5 are deleted, and no other snapshot has them");
        Assert.Null(await actor.LoadAsync());

        static string[] CommandIn(string message) => message.Split("raftactors ")[^1].Split(' ');

        async Task<string[]> AdviceAsync(Func<Task> recover)
        {
            cluster.Log.Clear();
            await Assert.ThrowsAsync<FormatException>(recover);
            await cluster.LoggedAsync("A recovery fails.");
            return CommandIn(cluster.Log.Select(line => $"{line.Message}")
                .First(line => line.Contains("A recovery fails.", StringComparison.Ordinal)));
        }
    }

    [Fact]
    public async Task A_large_payload_must_be_saved_edited_and_replaced_only_as_it_was_previewed()
    {
        await using MovingCluster cluster = await MovingCluster.StartNewAsync(voters: 1);
        Service service = Service.OnRaft(cluster.System(1));
        string file = cluster.Folder.File("event.txt");
        string large = $"green {new string('ä', 700_000)} Ada Lovelace";
        await service.WriteAsync("a", "one", large, "three");
        string[] record = ["--id", "a", "--event", "2"];

        (await cluster.RunAsync("events", [.. record, "--save", file])).MustBe(0);
        Assert.Equal(large, await File.ReadAllTextAsync(file));
        string edited = large.Replace("Ada Lovelace", "nobody", StringComparison.Ordinal);
        await File.WriteAllTextAsync(file, edited + "\r\n", Encoding.Unicode);
        (await cluster.RunAsync("events", [.. record, "--save", file])).MustBe(5, "already exists");
        ProcessResult preview =
            (await cluster.RunAsync("replace", [.. record, "--file", file])).MustBe(1, "ä Ada Lovelace").MustBe(1, "ä nobody");
        string[] confirmed = [.. record, "--file", file, "--confirm", WordsOf(preview)];

        (await cluster.RunAsync("replace", [.. confirmed, "--raw"])).MustBe(1, "The confirmation does not fit");
        (await cluster.RunAsync("replace", confirmed)).MustBe(0, "replaced event 2 of 'a'");
        (await cluster.RunAsync("replace", confirmed)).MustBe(0, "\"outcome\":\"unchanged\"");

        Assert.Equal(["one", edited, "three"], await service.RecoverAsync("a"));
        Assert.Equal([(2, edited)], await service.GreenAsync(0));
        Assert.Equal(edited, (string?)JsonNode.Parse((await cluster.RunAsync("events", "--offset", "2")).Output)!["text"]);
        Assert.False(cluster.HasLogged("Lovelace") || cluster.HasLogged("nobody"));
    }

    [Fact]
    public async Task Stored_text_must_stay_text_in_tables_and_JSON()
    {
        const string Text = "a\u001B[2J\u009B\u202E\n\"é\\";
        await using MovingCluster cluster = await MovingCluster.StartNewAsync(voters: 1);
        Incarnation actor = new(cluster.System(1), Text);
        await actor.WriteAsync(new Akka.Persistence.Journal.Tagged(Encoding.UTF8.GetBytes(Text), [Text]), new byte[] { 0xFF, 0 });
        await actor.SaveAsync(2, Text);
        await new Incarnation(cluster.System(1), "b").WriteAsync(new byte[1000]);

        ProcessResult[] results =
        [
            await cluster.RunAsync("events", "--id", Text),
            await cluster.RunAsync("ids", "--top", "bytes"),
            (await cluster.RunAsync("ids", "--prefix", "a", "--table")).MustBe(0, "SNAPSHOTS"),
            (await cluster.RunAsync("events", "--id", Text, "--table")).MustBe(0, "hex FF00"),
            (await cluster.RunAsync("snapshots", "--id", Text, "--table")).MustBe(0, @"a\u001B[2J"),
            (await cluster.RunAsync("remove", "--id", Text, "--event", "1")).MustBe(1, "Snapshot 2 and later ones"),
            (await cluster.RunAsync("events", "--id", Text, "--event", "3")).MustBe(1, "has no event 3. Its highest number is 2."),
        ];

        Assert.All(results, result => Assert.Equal(-1, result.Text.AsSpan().IndexOfAny("\u001B\u009B\u202E")));
        JsonNode[] events = [.. results[0].Lines.Select(line => JsonNode.Parse(line)!)];
        Assert.Equal([Text, Text, Text, "/wA="], new[] { events[0]["id"], events[0]["tags"]![0], events[0]["text"], events[1]["base64"] }
            .Select(value => (string?)value));
        Assert.Equal(["b", Text], results[1].Lines.Select(line => (string?)JsonNode.Parse(line)!["id"]));
        Assert.Equal(
            """{"id":"b","events":1,"highest":1,"deleted_to":0,"snapshots":0,"bytes":1000}""", results[1].Lines.First());
        Assert.Equal(
            ["EVENTS  HIGHEST  DELETED TO  SNAPSHOTS  ID", """2       2        0           1          a\u001B[2J\u009B\u202E\n"é\\"""],
            results[2].Lines);
    }

    [Fact]
    public async Task A_journal_with_removed_events_must_move_to_SQL_and_back_and_keep_its_numbers()
    {
        await using MovingCluster cluster = await MovingCluster.StartNewAsync(voters: 1);
        await using MovingCluster second = await MovingCluster.StartNewAsync(voters: 1);
        Service service = Service.OnRaft(cluster.System(1));
        await service.WriteAsync("only", "one");
        await service.WriteAsync("a", "green 1", "green 2", "green 3", "green 4", "green 5");
        foreach (string offset in (string[])["1", "2", "4", "6"])
        {
            await ConfirmAsync(["persistence", "remove", "--node", cluster.Address(1), "--offset", offset], "Nothing was changed");
        }

        string file = cluster.SqlFile("SQLite.MS", $"Data Source={cluster.Folder.File("sql.db")};Pooling=false");
        (await cluster.RunAsync("export", "--sql", file)).MustBe(0, "\"events\":2,\"persistence_ids\":2");
        (await second.RunAsync("import", "--sql", file)).MustBe(0, "\"events\":2,\"persistence_ids\":2");

        foreach (Service moved in (Service[])[service, await cluster.StartOnSqlAsync(file), Service.OnRaft(second.System(1))])
        {
            Assert.Equal(["green 2", "green 4"], await moved.RecoverAsync("a"));
            Assert.Equal(6, await moved.WriteAsync("a", "green 6"));
            Assert.Equal(2, await moved.WriteAsync("only", "two"));
            Assert.Equal([(3, "green 2"), (5, "green 4"), (7, "green 6")], await moved.GreenAsync(0));
            Assert.Equal(6, await moved.CompactAsync("a"));
            Assert.Equal(7, await moved.WriteAsync("a", "seven"));
        }
    }

    internal static async Task ConfirmAsync(string[] command, string preview) =>
        (await Tool.RunAsync([.. command, "--confirm", WordsOf((await Tool.RunAsync(command)).MustBe(1, preview))]))
        .MustBe(0, "\"outcome\":\"done\"");

    private static string WordsOf(ProcessResult preview) => (string)JsonNode.Parse(preview.Output)!["confirmation"]!;
}
