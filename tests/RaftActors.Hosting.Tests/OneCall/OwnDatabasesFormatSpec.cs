using System.Data.Common;
using Microsoft.AspNetCore.DataProtection;
using Microsoft.AspNetCore.DataProtection.KeyManagement;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using RaftActors.EntityFrameworkCore;
using RaftActors.Tests.Shared;

namespace RaftActors.Hosting.Tests.OneCall;

/// <summary>The databases that <c>AddRaftDatabase</c> adds, as 0.7.0 has written them.</summary>
public sealed class OwnDatabasesFormatSpec
{
    private const string KeyId = "5d1f7c52-8f0e-4b7a-9c31-2a6e4d80b913";

    private static readonly Dictionary<string, string> Samples = new()
    {
        ["raft-startup"] = "CREATE TABLE writers (id INTEGER PRIMARY KEY, total INTEGER NOT NULL); INSERT INTO writers VALUES (1, 7);",
        ["raft-keys"] = $"""
            CREATE TABLE elements (id INTEGER PRIMARY KEY, xml TEXT NOT NULL);
            CREATE TABLE application (id INTEGER PRIMARY KEY, name TEXT NOT NULL);
            INSERT INTO application VALUES (1, '/srv/shop/');
            INSERT INTO elements VALUES (1, '<key id="{KeyId}" version="1"><creationDate>2020-01-04T00:00:00Z</creationDate>
              <activationDate>2020-01-04T00:00:00Z</activationDate><expirationDate>2020-04-04T00:00:00Z</expirationDate>
              <descriptor deserializerType="unused"><descriptor /></descriptor></key>');
            """,
    };

    [Fact]
    public async Task Stored_keys_name_and_count_must_stay_in_use()
    {
        using TemporaryFolder folder = new();
        await using HostCluster hosts = new(1, host => host.Services.AddRaftDatabase("shop").AddDataProtection(), akka =>
        {
            foreach ((string name, string script) in Samples)
            {
                File.WriteAllText(folder.File(name), script);
                akka.WithRaftStream<RaftDatabase>(name, stream => stream.ImportFrom(folder.File(name), version: 1));
            }
        })
        {
            Timeouts = HostCluster.ProductDefaults,
            BeforeRun = (_, services) => RunAsync(services, "shop", "CREATE TABLE products (name)"),
        };

        await hosts.StartAsync(1);

        Assert.Equal(8L, await RunAsync(hosts[1], "raft-startup", "SELECT total FROM writers"));
        Assert.Equal("/srv/shop/", hosts[1].GetRequiredService<IOptions<DataProtectionOptions>>().Value.ApplicationDiscriminator);
        Assert.Contains(Guid.Parse(KeyId), hosts[1].GetRequiredService<IKeyManager>().GetAllKeys().Select(key => key.KeyId));
    }

    private static async Task<object?> RunAsync(IServiceProvider services, string database, string sql)
    {
        await using RaftDataSource source = new(database, services);
        await using DbCommand command = source.CreateCommand(sql);
        return await command.ExecuteScalarAsync();
    }
}
