using System.Data.Common;
using Akka.Hosting;
using Microsoft.EntityFrameworkCore;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using RaftActors.EntityFrameworkCore;
using RaftActors.Hosting.Tests.Database;
using RaftActors.Tests.Shared;
using RaftActors.Tests.Shared.Processes;

namespace RaftActors.Hosting.Tests.OneCall;

/// <summary>Start-up code before <c>Build</c>, whose node the host replaces with its own.</summary>
public sealed class EarlyStartupCodeSpec : IDisposable
{
    private readonly string _name = $"db{Guid.NewGuid():N}";
    private readonly ProcessGroup _nodes = new(output: null);

    public void Dispose() => _nodes.Dispose();

    [Fact]
    public async Task Check_before_Build_must_hold_for_an_insertion_after_it()
    {
        string[] addresses = [.. Enumerable.Range(1, 3).Select(node => $"--Raft:Nodes:{node}={_nodes.AddressOf(node)}")];

        // The nodes that find a blog use no database after Build. Their reservations would last for a minute.
        IHost[] hosts = await Task.WhenAll(Enumerable.Range(1, 3).Select(node => Task.Run(async () =>
        {
            HostApplicationBuilder builder = NewBuilder(node, addresses);
            bool isEmpty;
            await using (ServiceProvider early = builder.Services.BuildServiceProvider())
            {
                BlogContext db = early.GetRequiredService<BlogContext>();
                await db.Database.EnsureCreatedAsync();
                isEmpty = !await db.Blogs.AnyAsync();
            }

            IHost host = builder.Build();
            if (isEmpty)
            {
                await ScalarAsync(host, _name, $"INSERT INTO Blogs (Name, Stamp, Visits) VALUES ('{node}', '', 0)");
            }

            await host.StartAsync();
            return host;
        })));

        Assert.Equal(1L, await ScalarAsync(hosts[0], _name, "SELECT count(*) FROM Blogs"));
        await Poll.UntilAsync(async () => await ScalarAsync(hosts[0], "raft-startup", "SELECT count(*) FROM reservation") is 0L);
        await Task.WhenAll(hosts.Select(host => host.StopAsync()));
        Array.ForEach(hosts, host => host.Dispose());
    }

    [Fact]
    public async Task Stored_reservation_of_this_node_must_be_taken_over()
    {
        string sample = _nodes.Folder.File("sample.sql");
        await File.WriteAllTextAsync(sample, """
            CREATE TABLE writers (id INTEGER PRIMARY KEY, total INTEGER NOT NULL);
            CREATE TABLE reservation (id INTEGER PRIMARY KEY AUTOINCREMENT, node INTEGER NOT NULL);
            INSERT INTO reservation VALUES (4, 1);
            """);
        HostApplicationBuilder builder = NewBuilder(1, [$"--Raft:Nodes:1={_nodes.AddressOf(1)}"]);
        builder.Services.AddAkka("raft", akka => akka
            .WithRaft(builder.Configuration.GetSection("Raft"))
            .WithRaftStream<RaftDatabase>("raft-startup", stream => stream.ImportFrom(sample, version: 1)));
        using IHost host = builder.Build();
        Assert.Equal(1L, await ScalarAsync(host, "raft-startup", "SELECT count(*) FROM reservation"));

        await ScalarAsync(host, _name, "SELECT 1").WaitAsync(TimeSpan.FromSeconds(45));

        Assert.Equal(0L, await ScalarAsync(host, "raft-startup", "SELECT count(*) FROM reservation"));
    }

    private static async Task<object?> ScalarAsync(IHost host, string database, string sql)
    {
        await using RaftDataSource source = new(database, host.Services);
        await using DbCommand command = source.CreateCommand(sql);
        return await command.ExecuteScalarAsync();
    }

    private HostApplicationBuilder NewBuilder(int node, string[] addresses)
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(new() { ContentRootPath = _nodes.Folder.Path });
        builder.Configuration.AddCommandLine(
        [
            $"--Raft:NodeId={node}", $"--Raft:DataPath={_nodes.Folder.File($"{node}")}", "--Raft:Hocon=akka.loglevel = OFF", .. addresses,
        ]);
        builder.Services.AddRaftDatabase(_name).AddDbContext<BlogContext>(options => options.UseRaft(_name));
        return builder;
    }
}
