using System.Text.RegularExpressions;
using Akka.Persistence.Query;
using RaftActors.LifeCycle.Tests.Application;
using static RaftActors.LifeCycle.Tests.Model.ViolationException;

namespace RaftActors.LifeCycle.Tests.Driver;

/// <summary>The operator's changes to the replicated journal.</summary>
internal sealed class JournalRepairs(Cluster cluster, Tool tool, Clients clients)
{
    public async Task RepairAsync(int pick)
    {
        string at = $"--node {cluster.Nodes[pick % cluster.Nodes.Count].Address}";
        await (cluster.Turmoil is null && pick % 2 == 0 ? RemoveNewestAsync() : Task.CompletedTask);
        await RescueAsync(at, isSnapshot: false, removes: pick >= 60);
        await (pick % 3 == 0 ? RelabelAsync(at, pick) : RescueAsync(at, isSnapshot: true, removes: pick % 2 == 0));
    }

    /// <summary>Writes three events and removes the last, so that the highest number has no event. Returns the persistence ID.</summary>
    public async Task<string> ShortenAsync()
    {
        string id = await WriteThreeAsync(note: "", hasSnapshot: false);
        await RemoveThirdAsync(id);
        return id;
    }

    private Task<Tool.Result> RemoveThirdAsync(string id) => tool.DoAsync(
        $"persistence remove --node {cluster.Nodes[0].Address} --id {id} --event 3",
        confirms: true,
        isDone: async _ => await RecoverAsync(id) is [1, 2]);

    /// <summary>The offset of the journal's newest event is not given out again, or a query that has passed it would skip one.</summary>
    private async Task RemoveNewestAsync()
    {
        await clients.PauseAsync();
        string shortened = await WriteThreeAsync(note: "", hasSnapshot: false);
        long removed = (await OffsetsOfAsync(shortened))[^1];
        await RemoveThirdAsync(shortened);
        long next = (await OffsetsOfAsync(await WriteThreeAsync(note: "", hasSnapshot: false)))[0];
        ThrowUnless(next > removed, "an offset repeats", () => $"{next} follows the removed {removed}");
        clients.Resume();

        async Task<long[]> OffsetsOfAsync(string id) =>
        [
            .. (await PersistentActors.RunAsync(cluster.AnyNode(), journal => journal.CurrentEventsByPersistenceId(id, 0, 3)))
                .Select(envelope => ((Sequence)envelope.Offset).Value),
        ];
    }

    /// <summary>Replaces the last checked event of the persistent actor, in a field that no adapter reads.</summary>
    private async Task RelabelAsync(string at, int pick)
    {
        string record = $"{at} --id {Account.Main} --event {cluster.Model.ListOf(Account.Main).Verified.Length}";
        await tool.DoAsync($"persistence replace {record} --adapter-manifest repair-{pick}", confirms: true);
        string found = (await tool.DoAsync($"persistence events {record} --table")).Output;
        ThrowUnless(found.Contains($"repair-{pick}", StringComparison.Ordinal), "a repair is lost", () => found);
    }

    /// <summary>An actor cannot recover from its second event or its snapshot, until the operator has corrected or removed that.</summary>
    private async Task RescueAsync(string at, bool isSnapshot, bool removes)
    {
        string id = await WriteThreeAsync(isSnapshot ? "" : Account.Unreadable.PadRight(cluster.OneOf(0, 70_000)), isSnapshot);
        await Cluster.UntilAsync("an unreadable record is not named", async () =>
        {
            ThrowUnless(await RecoverAsync(id) is null, "an unreadable record is passed over", () => id);
            return cluster.Trace.Lines.Exists(line => Regex.IsMatch(line, $"of '{id}'.* cannot be read")) ? null : id;
        });
        if (!isSnapshot)
        {
            await PersistentActors.ExpectFailureAsync(cluster, "cannot be read", journal => journal.CurrentEventsByPersistenceId(id, 0, 3));
        }

        (string record, string file) = ($"{at} --id {id} {(isSnapshot ? "--snapshot 3" : "--event 2")}", "");
        if (!removes)
        {
            // The tool overwrites no file, and an attempt that is killed may leave one.
            await Cluster.UntilAsync("a record cannot be saved", async () => await tool.RunAsync(
                $"persistence {(isSnapshot ? "snapshots" : "events")} {record} --save {file = cluster.NewFile("json")}".Split(' '))
                is { ExitCode: not 0 } failed ? failed.Output : null);
            File.WriteAllText(file, File.ReadAllText(file).Replace(Account.Unreadable, "corrected", StringComparison.Ordinal));
        }

        await tool.DoAsync(
            removes ? $"persistence remove {record}" : $"persistence replace {record} --file {file}",
            confirms: true,
            isDone: async _ => await RecoverAsync(id) is not null);
        long[] expected = removes && !isSnapshot ? [1, 3] : [1, 2, 3];
        await Cluster.UntilAsync("a repair is lost", async () => await RecoverAsync(id) is var found && found.SequenceEqual(expected)
            ? null
            : $"{id} has [{string.Join(", ", found ?? [])}]");
    }

    /// <summary>A new actor writes the numbers 1 to 3, the second with this note, and may save a snapshot that cannot be read.</summary>
    private async Task<string> WriteThreeAsync(string note, bool hasSnapshot)
    {
        string id = "";
        await Cluster.RetryAsync("a persistent actor takes no write", async () =>
        {
            Incarnation writer = new(cluster.AnyNode(), id = $"scrap{cluster.OneOf("-", "/a_b:", "@o'")}{clients.NextNumber()}");
            await writer.AskAsync<int>((Account.Deposit[])[new(1), new(2, note), new(3)]);
            await (hasSnapshot ? writer.AskAsync<long>(new Account.Trim(0, Account.Unreadable)) : Task.CompletedTask);
            writer.Stop();
        });
        return id;
    }

    /// <summary>Null if the recovery fails.</summary>
    private async Task<long[]?> RecoverAsync(string id)
    {
        long[]? numbers = null;
        await Cluster.TryAsync(async () => numbers = await Incarnation.RecoverAsync(cluster.AnyNode(), id));
        return numbers;
    }
}
