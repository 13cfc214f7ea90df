// One process of an application with persistent actors. AccountsHost has the commands of its control port.
//
//   AccountsNode --id I --data DIR --ports P0,P1,P2                                  a voter of RaftActors.Persistence
//   AccountsNode --id I --data DIR --ports P0,P1 --postgresql CONNECTION [--hocon H]  on Akka.Persistence.Sql
//   AccountsNode --id 0 --data DIR --ports P0 --ceiling                               on a journal that stores nothing
//
// With --serializer own, events are written by DepositSerializer instead of Akka's default. With --tags table, Akka.Persistence.Sql
// keeps a table of tags instead of a column.
using System.Text.Json;
using Accounts;
using Akka.Actor;
using Akka.Hosting;
using Akka.Persistence.Query;
using Akka.Persistence.Sql.Query;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Peers;
using RaftActors.Hosting;
using RaftActors.Persistence;
using RaftActors.Tests.Shared;

NodeArguments arguments = new(args);
Directory.SetCurrentDirectory(arguments.Data);
string? postgreSql = arguments.Value("--postgresql");
HostApplicationBuilder builder = Host.CreateApplicationBuilder(
[
    $"--contentRoot={AppContext.BaseDirectory}",
    "--Logging:LogLevel:Default=Warning",
    $"--Raft:NodeId={arguments.Id + 1}",
    .. arguments.Ports.Select((port, i) => $"--Raft:Nodes:{i + 1}=127.0.0.1:{port}"),
]);
builder.Services.AddAkka("accounts", akka =>
{
    if (arguments.Choice("--serializer", "default", "own") == "own")
    {
        akka.WithCustomSerializer("deposits", [typeof(Deposited)], system => new DepositSerializer(system));
    }

    if (arguments.Has("--ceiling"))
    {
        akka.AddHocon(CeilingJournal.Hocon, HoconAddMode.Prepend);
        return;
    }

    if (postgreSql is null)
    {
        akka.WithRaft(builder.Configuration.GetSection("Raft")).WithRaftPersistence();
        return;
    }

    // It has its fastest way to insert tagged events, and polls ten times as often as by default. With TagTable, queries take seconds:
    // 1.5.73 aggregates an event's tags with FILTER instead of WHERE, and so scans all tags for each event that it returns.
    string tagMode = arguments.Choice("--tags", "column", "table") == "table" ? "TagTable" : "Csv";
    string connection = $"connection-string = {JsonSerializer.Serialize(postgreSql)}, provider-name = PostgreSQL.15";
    akka.AddHocon(
            $$"""
            akka.persistence {
              journal.plugin = akka.persistence.journal.sql
              journal.sql { {{connection}}, tagtable-asqueryable-insert-mode = inline, tag-write-mode = {{tagMode}} }
              snapshot-store.plugin = akka.persistence.snapshot-store.sql
              snapshot-store.sql { {{connection}} }
              query.journal.sql { {{connection}}, refresh-interval = 100ms, journal-sequence-retrieval.query-delay = 100ms }
              query.journal.sql.tag-read-mode = {{tagMode}}
            }
            {{arguments.Value("--hocon")}}
            """,
            HoconAddMode.Prepend)
        .AddHocon(Akka.Persistence.Sql.SqlPersistence.DefaultConfiguration, HoconAddMode.Append);
});

using IHost host = builder.Build();
await host.StartAsync();
ActorSystem system = host.Services.GetRequiredService<ActorSystem>();
if (postgreSql is not null)
{
    // Its read journal waits only five seconds for the tables.
    await system.ActorOf(Props.Create<Account>("first")).Ask<long>(new GetBalance(), TimeSpan.FromMinutes(1));
}

AccountsHost node = arguments.Has("--ceiling") ? new(system, queries: null, member: null)
    : postgreSql is not null ? new(system, system.ReadJournalFor<SqlReadJournal>(SqlReadJournal.Identifier), member: null)
    : new(system, system.ReadJournalFor<RaftReadJournal>(RaftReadJournal.Identifier), system.GetRaftStream("raft-persistence"));
await new ControlServer(node).ServeAsync(arguments.Port, host.Services.GetRequiredService<IHostApplicationLifetime>().ApplicationStopping);
await host.StopAsync();
