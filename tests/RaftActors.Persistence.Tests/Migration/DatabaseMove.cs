using RaftActors.Hosting;
using RaftActors.Tests.Shared;
using RaftActors.Tests.Shared.Processes;

namespace RaftActors.Persistence.Tests.Migration;

/// <summary>A service moves from a database server and back, through a kill of the tool and an election.</summary>
public abstract class DatabaseMove
{
    /// <summary>Its connection string. It has the schema <c>Shop</c>.</summary>
    protected abstract Task<string> NewDatabaseAsync();

    /// <summary>Whether the application <c>resumed</c> has a connection. The tool opens it once it has found the stream.</summary>
    protected abstract Task<bool> IsCopyingAsync(string database);

    protected async Task MoveInAndOutAsync(string provider, string providerBack, string tables)
    {
        await using MovingCluster cluster = await MovingCluster.StartNewAsync(voters: 3);
        string database = await NewDatabaseAsync();
        string source = cluster.SqlFile(provider, database, tables);
        Service old = await cluster.StartOnSqlAsync(source);
        string large = "green " + new string('x', 300_000);
        string[] many = [.. Enumerable.Range(0, 5000).Select(i => $"entry {i}")];
        await old.WriteAsync("a/Ä", "green apple", large);
        await old.WriteAsync("many", many);
        await old.WriteAsync("compacted", large, "plain");
        await old.CompactAsync("compacted");
        await old.WriteAsync("compacted", "green pear");
        await old.WriteAsync("deleted", "green last");
        long seen = (await old.GreenAsync(0))[^1].Offset;
        await old.CompactAsync("deleted");
        await old.DeleteSnapshotsAsync("deleted", 1);
        string[] events = await old.AllEventsAsync();

        Service moved = Service.OnRaft(cluster.System(1));
        using (TestProcess killed = cluster.Command("import", "--sql", source).Start())
        {
            await killed.UntilAsync(moved.HasEventsAsync);
            await killed.KillAsync();
        }

        using TestProcess resumed =
            cluster.Command("import", "--sql", source, "--connection", $"{database};Application Name=resumed").Start();
        await resumed.UntilAsync(async () => resumed.HasExited || await IsCopyingAsync(database));
        RaftStream member = RaftStreams.Get(cluster.System(1)).GetStream(RaftStreamOptions.IdOf("raft-persistence"));
        await cluster.StopAsync((int)(await Poll.UntilAsync(() => member.GetStatusAsync(), status => !status.Leader.IsNone)).Leader.Value);
        (await resumed.WaitAsync()).MustBe(0, "\"events\":5003,\"persistence_ids\":4,\"snapshots\":1");

        moved = Service.OnRaft(cluster.System(cluster.Running.First()));
        Assert.Equal(events, await moved.AllEventsAsync());
        Assert.Equal(await old.SnapshotAsync("compacted"), await moved.SnapshotAsync("compacted"));
        Assert.Equal([large, "plain", "green pear"], await moved.RecoverAsync("compacted"));
        Assert.Equal(2, await moved.WriteAsync("deleted", "green again"));
        Assert.Equal([(seen + 1, "green again")], await moved.GreenAsync(seen));
        Assert.Equal(5001, await moved.WriteAsync("many", "more"));
        await moved.WriteAsync("brief", "green and gone", "green too");
        seen = (await moved.GreenAsync(seen))[^1].Offset;
        await moved.CompactAsync("brief");
        await moved.DeleteSnapshotsAsync("brief", 2);

        string destination = cluster.SqlFile(providerBack, await NewDatabaseAsync(), tables);
        (await cluster.RunAsync("export", "--sql", destination)).MustBe(0, "\"events\":5005,\"persistence_ids\":5,\"snapshots\":1");

        Service back = await cluster.StartOnSqlAsync(destination);
        Assert.Equal(await moved.AllEventsAsync(), await back.AllEventsAsync());
        Assert.Equal(await old.SnapshotAsync("compacted"), await back.SnapshotAsync("compacted"));
        Assert.Equal(many.Append("more"), await back.RecoverAsync("many"));
        Assert.Equal([large, "plain", "green pear"], await back.RecoverAsync("compacted"));
        Assert.Equal(3, await back.WriteAsync("brief", "green at home"));
        Assert.Equal([(seen + 1, "green at home")], await back.GreenAsync(seen));
    }
}
