using System.Text.Json;
using Akka.Actor;
using Akka.Configuration;
using Akka.Persistence.Sql;
using RaftActors.Tests.Shared;
using RaftActors.Tests.Shared.Processes;

namespace RaftActors.Persistence.Tests.Migration;

/// <summary>Voters of the replicated journal, the same application on Akka.Persistence.Sql, and the tool between them.</summary>
internal sealed class MovingCluster(int voters) : HostCluster(voters, streams: akka => akka.WithRaftPersistence(
    journalBuilder: journal => journal.AddWriteEventAdapter<Service.Tagger>("tagger", [typeof(string)])))
{
    public static async Task<MovingCluster> StartNewAsync(int voters)
    {
        MovingCluster cluster = new(voters);
        await cluster.StartAllAsync();
        await cluster.ElectAsync();
        return cluster;
    }

    /// <summary>Writes an application's HOCON file, and returns its path.</summary>
    /// <param name="tables">For all three plugins.</param>
    public string SqlFile(string provider, string connection, string tables = "")
    {
        string path = Folder.File($"{Guid.NewGuid():N}.conf");
        string common = $"provider-name = \"{provider}\"\nconnection-string = {JsonSerializer.Serialize(connection)}\n{tables}";
        File.WriteAllText(path, $$"""
            akka.persistence {
              journal.plugin = "akka.persistence.journal.sql"
              snapshot-store.plugin = "akka.persistence.snapshot-store.sql"
              journal.sql {
                {{common}}
                event-adapters.tagger = "{{typeof(Service.Tagger).FullName}}, {{typeof(Service).Assembly.GetName().Name}}"
                event-adapter-bindings { "System.String" = tagger }
                circuit-breaker.call-timeout = 90s
                recovery-event-timeout = 90s
              }
              snapshot-store.sql {
                {{common}}
                circuit-breaker.call-timeout = 90s
              }
              query.journal.sql {
                {{common}}
                refresh-interval = 20ms
                query-throttle-timeout = 90s
                journal-sequence-retrieval { query-delay = 20ms, ask-timeout = 90s }
              }
            }
            """);
        return path;
    }

    public async Task<Service> StartOnSqlAsync(string file)
    {
        Config config = ConfigurationFactory.ParseString(await File.ReadAllTextAsync(file));
        ActorSystem system = StartSystem(NewOutsider(), config.WithFallback(SqlPersistence.DefaultConfiguration));

        // The read journal waits only five seconds for the tables, and a recovery as long as it takes.
        await new Service(system, null!).RecoverAsync("nobody");
        return Service.OnSql(system);
    }

    // Tests of SQL Server set this variable for their own process. Users do not.
    public TestProgram Command(string verb, params string[] options) =>
        Tool.Program(["persistence", verb, "--nodes", string.Join(',', Founders.Select(Address)), .. options])
            .With("DOTNET_SYSTEM_GLOBALIZATION_INVARIANT", null);

    public Task<ProcessResult> RunAsync(string verb, params string[] options) => Command(verb, options).RunAsync();
}
