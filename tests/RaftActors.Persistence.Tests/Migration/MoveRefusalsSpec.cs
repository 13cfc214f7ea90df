extern alias Node;

using System.Text.Json;
using Akka.Configuration;
using Microsoft.Extensions.Configuration;
using Node::RaftActors.Node.Migration;
using RaftActors.Hosting;
using RaftActors.Tests.Shared;
using RaftActors.Tests.Shared.Processes;
using RaftActors.Transport.Tests.Support;

namespace RaftActors.Persistence.Tests.Migration;

public sealed class MoveRefusalsSpec
{
    [Fact]
    public async Task With_TLS_roles_a_copy_must_need_an_operator_and_client_and_a_repair_only_an_operator()
    {
        await using MovingCluster cluster = new(1);
        using TestAuthority authority = new("journal");
        await File.WriteAllTextAsync(cluster.Folder.File("authority.pem"), authority.Pem);
        await cluster.StartHostAsync(1, host => host.Configuration.AddJsonFile(SettingsOf("node1")), (akka, configuration) =>
            akka.WithRaft(configuration.GetSection("Raft")).WithRaftPersistence());
        await cluster.ElectAsync();
        await Service.OnRaft(cluster.System(1)).WriteAsync("a", "one");
        string[] export = ["persistence", "export", "--provider", "SQLite.MS", "--connection", $"Data Source={cluster.Folder.File("db")}"];

        (await Tool.RunAsync([.. export, "--config", SettingsOf("ops")])).MustBe(1, "both their Operators and their Clients");
        (await Tool.RunAsync([.. export, "--config", SettingsOf("mover")])).MustBe(0, "\"copied_events\":1");
        string[] remove = ["persistence", "remove", "--offset", "1", "--config"];
        Assert.Contains("operator", (await Tool.RunAsync([.. remove, SettingsOf("app")])).MustBe(1).Errors, StringComparison.Ordinal);
        await Records.RepairCommandSpec.ConfirmAsync([.. remove, SettingsOf("ops")], "one");

        string SettingsOf(string name)
        {
            authority.IssueTo(cluster.Folder.File($"{name}.pfx"), name);
            File.WriteAllText(cluster.Folder.File($"{name}.json"), $$"""
                { "Raft": {
                  "NodeId": 1, "Nodes": { "1": "{{cluster.Address(1)}}" }, "DataPath": {{JsonSerializer.Serialize(cluster.DataOf(1))}},
                  "Tls": {
                    "Certificate": {{JsonSerializer.Serialize(cluster.Folder.File($"{name}.pfx"))}},
                    "Password": "{{TestAuthority.Password}}",
                    "Authority": {{JsonSerializer.Serialize(cluster.Folder.File("authority.pem"))}},
                    "Members": { "1": "node1" }, "Operators": [ "ops", "mover" ], "Clients": [ "mover", "app" ] } } }
                """);
            return cluster.Folder.File($"{name}.json");
        }
    }

    [Fact]
    public async Task A_journal_that_no_application_would_find_must_be_refused()
    {
        await using HostCluster cluster = new(1, streams: akka =>
            akka.WithRaftStream<JournalStateMachine>("shop", stream => stream.Id = 2));
        await cluster.StartAllAsync();

        (await Tool.RunAsync(
            "persistence", "import", "--nodes", cluster.Address(1), "--stream", "shop", "--provider", "SQLite.MS", "--connection", "none"))
            .MustBe(3, $"has the ID 2, and applications look for it under {RaftStreamOptions.IdOf("shop").Value}");
    }

    [Fact]
    public async Task A_wrong_database_must_be_reported_without_its_password_and_leave_the_journal_usable()
    {
        await using MovingCluster cluster = await MovingCluster.StartNewAsync(voters: 1);
        (string empty, string missing) = (cluster.Folder.File("empty.db"), cluster.Folder.File("missing.db"));
        await File.WriteAllBytesAsync(empty, []);

        await ExpectAsync(3, "no driver", "Oracle", "Password=secret");
        await ExpectAsync(3, "connection string is not valid", "PostgreSQL", "Password=top;secret=1");
        await ExpectAsync(3, "connection string is not valid", "MySql", "Password=top;secret=1");
        await ExpectAsync(3, "connection string is not valid", "SqlServer.2019", "Password=top;secret=1");
        await ExpectAsync(5, "does not exist", "SQLite.MS", $"Data Source={missing}");
        await ExpectAsync(5, "Table journal of empty.db cannot be read", "SQLite.MS", $"Data Source={empty}");
        string nobody = $"Host=127.0.0.1;Port={cluster.NewPort()};Username=u;Password=secret";
        ProcessResult result = await cluster.RunAsync("import", "--provider", "PostgreSQL", "--connection", nobody);

        Assert.DoesNotContain("secret", result.MustBe(5, "Cannot connect").Text, StringComparison.Ordinal);
        Assert.False(File.Exists(missing));
        Assert.Equal(1, await Service.OnRaft(cluster.System(1)).WriteAsync("a", "one"));

        async Task ExpectAsync(int code, string text, string provider, string connection)
        {
            MigrationException failure = await Assert.ThrowsAsync<MigrationException>(
                () => SqlSide.OpenAsync(SqlSettings.Read(Config.Empty, provider, connection), cluster.System(1), isDestination: false));
            Assert.Equal(code, failure.Code);
            Assert.Contains(text, failure.Message, StringComparison.Ordinal);
            Assert.DoesNotContain("secret", failure.Message, StringComparison.Ordinal);
        }
    }
}
