using System.Data.Common;
using Microsoft.AspNetCore.DataProtection;
using Microsoft.AspNetCore.DataProtection.KeyManagement;
using Microsoft.Data.Sqlite;
using Microsoft.Extensions.DependencyInjection;
using RaftActors.EntityFrameworkCore;
using RaftActors.Tests.Shared;
using static RaftActors.Hosting.Tests.OneCall.KeyCluster;

namespace RaftActors.Hosting.Tests.OneCall;

/// <summary>What an application has protected before it was replicated, with the keys in its user's profile.</summary>
public sealed class MovedKeysSpec
{
    private const string ProfileRead = "has read the user's profile";

    [Fact]
    public async Task Earlier_payloads_of_every_founder_must_be_readable_from_the_first_start_up_code_on()
    {
        await using KeyCluster cluster = new(3);
        string[] payloads = [.. cluster.Hosts.Founders.Select(node => ProtectBeforeMove(cluster, node))];
        cluster.ImportFrom = CreateFile(cluster);
        List<Exception?> failures = [];
        cluster.Hosts.BeforeRun = async (_, services) =>
        {
            // This takes the start-up lock, so the other nodes reach their own first use of the keys only after this one has started.
            await using RaftDataSource shop = new("shop", services);
            await using DbCommand read = shop.CreateCommand("SELECT count(*) FROM products");
            await read.ExecuteScalarAsync();
            failures.Add(Record.Exception(() => Assert.All(payloads, payload => Assert.Equal(Text, Unprotect(services, payload)))));
        };

        await cluster.Hosts.StartAllAsync();

        Assert.Equal([null, null, null], failures);
        await cluster.Hosts.LoggedAsync(ProfileRead);
        string[] later = [.. cluster.Hosts.Founders.Select(cluster.Protect)];
        await cluster.RestartAllAsync();
        Assert.All(failures, Assert.Null);
        foreach (int node in cluster.Hosts.Founders)
        {
            Assert.All(later, payload => Assert.Equal(Text, cluster.Unprotect(node, payload)));
            Assert.Empty(ByteSearch.FilesWith(cluster.Hosts.DataOf(1), Assert.Single(cluster.MasterKeysInProfile(node))));
        }
    }

    [Fact]
    public async Task Move_must_take_only_keys_that_were_in_use_only_once_and_protect_nothing_new_with_them()
    {
        await using KeyCluster cluster = new(1);
        await using ServiceProvider single = cluster.BeforeMove(1);
        IKeyManager profile = single.GetRequiredService<IKeyManager>();
        DateTimeOffset now = DateTimeOffset.UtcNow;
        Guid revoked = profile.CreateNewKey(now.AddDays(-9), now.AddDays(1)).KeyId;
        profile.RevokeKey(revoked);
        Guid used = profile.CreateNewKey(now.AddDays(-1), now.AddDays(30)).KeyId;
        Guid unused = profile.CreateNewKey(now.AddDays(30), now.AddDays(90)).KeyId;
        string ofAnother = DataProtectionProvider.Create(cluster.ProfileOf(1), other => other.SetApplicationName("/srv/other/"))
            .CreateProtector("test").Protect(Text);
        cluster.ImportFrom = CreateFile(cluster);

        await cluster.Hosts.StartAllAsync();
        Guid later = profile.CreateNewKey(now, now.AddDays(30)).KeyId;
        await cluster.RestartAllAsync();

        Guid[] stored = [.. cluster.Hosts[1].GetRequiredService<IKeyManager>().GetAllKeys().Select(key => key.KeyId)];
        Assert.Equal([used], stored.Intersect([revoked, used, unused, later]));
        Assert.Null(Unprotect(single, cluster.Protect(1)));
        Assert.Null(cluster.Unprotect(1, ofAnother));
    }

    [Fact]
    public async Task New_application_must_take_nothing_from_the_profile()
    {
        await using KeyCluster cluster = new(1);
        string payload = ProtectBeforeMove(cluster, 1);

        await cluster.Hosts.StartAllAsync();

        Assert.Null(cluster.Unprotect(1, payload));
        Assert.False(cluster.Hosts.HasLogged(ProfileRead));
    }

    [Theory]
    [InlineData(1)]
    [InlineData(3)]
    public async Task Deployment_that_adds_the_shared_keys_to_a_cluster_must_keep_those_of_all_nodes(int nodes)
    {
        await using KeyCluster cluster = new(nodes) { IsShared = false };
        await cluster.Hosts.StartAllAsync();
        await cluster.Hosts.Stream(1, "shop").UntilAsync(status => status.IsReady);
        List<string> payloads = [.. cluster.Hosts.Founders.Select(node => ProtectBeforeMove(cluster, node))];

        cluster.IsShared = true;
        foreach (int node in cluster.Hosts.Founders)
        {
            await cluster.Hosts.StopAsync(node);
            await cluster.Hosts.StartAsync(node);
            payloads.Add(cluster.Protect(node));
        }

        await Poll.UntilAsync(() => cluster.Hosts.Founders.All(node => payloads.All(payload => cluster.Unprotect(node, payload) == Text)));
    }

    internal static string CreateFile(KeyCluster cluster)
    {
        string path = cluster.Hosts.Folder.File("shop.db");
        using SqliteConnection file = new($"Data Source={path};Pooling=false");
        file.Open();
        using SqliteCommand create = new("CREATE TABLE products (name)", file);
        create.ExecuteNonQuery();
        return path;
    }

    private static string ProtectBeforeMove(KeyCluster cluster, int node)
    {
        using ServiceProvider single = cluster.BeforeMove(node);
        return single.GetDataProtector("test").Protect(Text);
    }
}
