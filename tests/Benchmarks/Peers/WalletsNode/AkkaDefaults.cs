using System.Net;
using System.Text.Json;
using Akka.Cluster.Hosting;
using Akka.Hosting;
using Akka.Persistence.Sql;
using Akka.Remote.Hosting;
using Microsoft.AspNetCore.Diagnostics.HealthChecks;

namespace Wallets;

/// <summary>The peer: seed nodes, Akka.Persistence.Sql, and Akka's defaults, which include the resolver keep-majority.</summary>
internal static class AkkaDefaults
{
    /// <summary>Takes the addresses from the section <c>Raft</c>. Every node is a seed.</summary>
    public static AkkaConfigurationBuilder AddTo(AkkaConfigurationBuilder akka, IConfiguration section, string postgreSql)
    {
        IPEndPoint self = IPEndPoint.Parse(section[$"Nodes:{section["NodeId"]}"]!);
        string[] seeds = [.. section.GetSection("Nodes").GetChildren().Select(node => $"akka.tcp://wallets@{node.Value}")];
        string connection = $"connection-string = {JsonSerializer.Serialize(postgreSql)}, provider-name = PostgreSQL.15";
        string persistence = $$"""
            akka.persistence {
              journal.plugin = akka.persistence.journal.sql
              journal.sql {
                {{connection}}
                event-adapters.tags = "Wallets.DepositTagger, WalletsNode"
                event-adapter-bindings { "Wallets.Deposited, WalletsNode" = tags }
              }
              snapshot-store.plugin = akka.persistence.snapshot-store.sql
              snapshot-store.sql { {{connection}} }
            }
            """;
        return akka.ConfigureLoggers(loggers => loggers.ClearLoggers().AddLoggerFactory())
            .AddHocon(persistence, HoconAddMode.Prepend)
            .AddHocon(SqlPersistence.DefaultConfiguration, HoconAddMode.Append)
            .WithRemoting(self.Address.ToString(), self.Port)
            .WithClustering(new ClusterOptions { SeedNodes = seeds })
            .WithAkkaClusterReadinessCheck();
    }

    public static void MapHealthChecks(WebApplication app, string path)
    {
        app.MapHealthChecks($"{path}/live", new HealthCheckOptions { Predicate = _ => false });
        app.MapHealthChecks($"{path}/ready");
    }
}
