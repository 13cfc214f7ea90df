using System.Data.Common;
using System.Security.Cryptography;
using Microsoft.AspNetCore.DataProtection;
using Microsoft.AspNetCore.DataProtection.KeyManagement;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using RaftActors.EntityFrameworkCore;
using RaftActors.Tests.Shared;

namespace RaftActors.Hosting.Tests.OneCall;

/// <summary>Data protection, on nodes whose content roots differ.</summary>
public sealed class SharedKeysSpec : IAsyncLifetime
{
    private readonly HostCluster _hosts;
    private Action<IHostApplicationBuilder> _services = _ => { };

    public SharedKeysSpec() => _hosts = new HostCluster(3, host =>
    {
        host.Environment.ContentRootPath = Directory.CreateDirectory(_hosts!.Folder.File(Path.GetRandomFileName())).FullName;
        _services(host);
    })
    {
        Timeouts = HostCluster.ProductDefaults,
        CallsWithRaft = false,
    };

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync() => await _hosts.DisposeAsync();

    [Fact]
    public async Task Every_node_must_read_what_another_has_protected_also_after_a_restart_of_all()
    {
        _services = host => host.Services.AddRaftDatabase("shop").AddDataProtection();
        await _hosts.StartAllAsync();

        string[] payloads = MustReadEachOther();
        await _hosts.StopAllAsync();
        await _hosts.StartAllAsync();

        Assert.All(payloads, payload => Assert.Equal("basket", ProtectorOn(2).Unprotect(payload)));
        await using DbConnection shop = await new RaftDataSource("shop", _hosts[1]).OpenConnectionAsync();
        await using DbCommand tables = shop.CreateCommand();
        tables.CommandText = "SELECT count(*) FROM sqlite_schema WHERE name IN ('elements', 'application', 'writers')";
        Assert.Equal(0L, await tables.ExecuteScalarAsync());
    }

    [Fact]
    public async Task Old_calls_must_share_the_keys_on_request()
    {
        _hosts.CallsWithRaft = true;
        _services = host => host.Services.AddDataProtection().PersistKeysToRaft();
        await _hosts.StartAllAsync();

        MustReadEachOther();

        _hosts[1].GetRequiredService<IKeyManager>().RevokeAllKeys(DateTimeOffset.UtcNow.AddDays(1));
        Assert.All(_hosts[2].GetRequiredService<IKeyManager>().GetAllKeys(), key => Assert.True(key.IsRevoked));
    }

    [Fact]
    public async Task Key_store_of_the_application_must_stay_before_or_after_the_call()
    {
        _services = host =>
        {
            bool isBefore = host.Configuration["Raft:NodeId"] == "1";
            _ = isBefore ? host.Services : host.Services.AddRaftDatabase("shop");
            host.Services.AddDataProtection().PersistKeysToFileSystem(new(_hosts.Folder.File($"keys{host.Configuration["Raft:NodeId"]}")));
            _ = isBefore ? host.Services.AddRaftDatabase("shop") : host.Services;
        };
        await _hosts.StartAllAsync();

        Assert.Throws<CryptographicException>(() => ProtectorOn(2).Unprotect(ProtectorOn(1).Protect("basket")));
        Assert.All(_hosts.Founders, node => Assert.Single(Directory.GetFiles(_hosts.Folder.File($"keys{node}"))));
    }

    private IDataProtector ProtectorOn(int node) => _hosts[node].GetDataProtector("test");

    private string[] MustReadEachOther()
    {
        string[] payloads = [.. _hosts.Founders.Select(node => ProtectorOn(node).Protect("basket"))];
        Assert.All(_hosts.Founders, node => Assert.All(payloads, payload => Assert.Equal("basket", ProtectorOn(node).Unprotect(payload))));
        return payloads;
    }
}
