using System.Text.Json;
using Microsoft.Extensions.Configuration;
using RaftActors.Hosting;
using RaftActors.Tests.Shared;
using RaftActors.Tests.Shared.Processes;
using RaftActors.Transport.Tests.Support;

namespace RaftActors.Persistence.Tests.Migration;

[Trait("Tier", "Full")]
public sealed class MoveRefusalsSpec
{
    [Fact]
    public async Task Limits_changed_rows_and_other_data_must_be_named_and_a_second_run_be_harmless()
    {
        await using MovingCluster cluster = await MovingCluster.StartNewAsync(voters: 1);
        string database = $"Data Source={cluster.Folder.File("old.db")};Pooling=false";
        string file = cluster.SqlFile("SQLite.MS", database);
        Service old = await cluster.StartOnSqlAsync(file);
        await old.WriteAsync("a", "one", "green two");
        await old.WriteAsync("b", "one");
        await old.CompactAsync("b");
        string[] plain = ["--provider", "SQLite.MS", "--connection", database];

        await ChangeAsync("INSERT INTO tags (ordering_id, tag, persistence_id, sequence_nr) VALUES (2, hex(zeroblob(5000)), 'a', 2)");
        (await cluster.RunAsync("import", plain)).MustBe(1, "Cannot import event 2 of 'a' at offset 2. Its tags and manifests may have");
        await ChangeAsync("DELETE FROM tags WHERE length(tag) > 100");
        (await cluster.RunAsync("import", plain)).MustBe(0, "\"copied_events\":2,\"events\":2");
        (await cluster.RunAsync("import", plain)).MustBe(0, "\"copied_events\":0,\"events\":2");

        await ChangeAsync("UPDATE snapshot SET created = created + 1");
        (await cluster.RunAsync("verify", plain)).MustBe(1, "snapshot 1 of 'b' differs");
        await ChangeAsync("UPDATE journal SET message = zeroblob(length(message)) WHERE ordering = 2");
        (await cluster.RunAsync("export", plain))
            .MustBe(1, "not empty, and differs from the source: event 2 of 'a' at offset 2 differs in its payload. Nothing was changed.");

        Task ChangeAsync(string text) => SqliteMoveSpec.ExecuteAsync(database, text);
    }

    [Fact]
    public async Task With_TLS_roles_the_tool_must_work_as_an_operator_and_client_and_otherwise_say_so()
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
                    "Members": { "1": "node1" }, "Operators": [ "ops", "mover" ], "Clients": [ "mover" ] } } }
                """);
            return cluster.Folder.File($"{name}.json");
        }
    }

    [Fact]
    public async Task A_wrong_database_must_be_reported_without_its_password_and_leave_the_journal_usable()
    {
        await using MovingCluster cluster = await MovingCluster.StartNewAsync(voters: 1);
        (string empty, string missing) = (cluster.Folder.File("empty.db"), cluster.Folder.File("missing.db"));
        await File.WriteAllBytesAsync(empty, []);

        await ExpectAsync(3, "no driver", "Oracle", "Password=secret");
        await ExpectAsync(3, "connection string is not valid", "PostgreSQL", "Password=top;secret=1");
        await ExpectAsync(5, "Cannot connect", "PostgreSQL", $"Host=127.0.0.1;Port={FreePort.Next()};Username=u;Password=secret");
        await ExpectAsync(5, "does not exist", "SQLite.MS", $"Data Source={missing}");
        await ExpectAsync(5, "Table journal of empty.db cannot be read", "SQLite.MS", $"Data Source={empty}");

        Assert.False(File.Exists(missing));
        Assert.Equal(1, await Service.OnRaft(cluster.System(1)).WriteAsync("a", "one"));

        async Task ExpectAsync(int code, string text, string provider, string connection)
        {
            ProcessResult result = await cluster.RunAsync("import", "--provider", provider, "--connection", connection);
            Assert.DoesNotContain("secret", result.MustBe(code, text).Text, StringComparison.Ordinal);
        }
    }
}
