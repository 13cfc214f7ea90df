using System.Security.Cryptography;
using Microsoft.AspNetCore.DataProtection;
using Microsoft.AspNetCore.DataProtection.KeyManagement;
using Microsoft.Extensions.DependencyInjection;
using RaftActors.Tests.Shared;
using static RaftActors.Hosting.Tests.OneCall.KeyCluster;

namespace RaftActors.Hosting.Tests.OneCall;

/// <summary>All nodes follow what one of them does to the keys of data protection. ASP.NET Core alone would take up to a day.</summary>
public sealed class RevokedKeysSpec : IAsyncLifetime
{
    private readonly KeyCluster _cluster = new(3);

    private IKeyManager Manager => _cluster.Hosts[1].GetRequiredService<IKeyManager>();

    public Task InitializeAsync() => _cluster.Hosts.StartAllAsync();

    public async Task DisposeAsync() => await _cluster.DisposeAsync();

    [Fact]
    public async Task All_nodes_must_refuse_a_revoked_payload_and_accept_the_new_ones()
    {
        string revoked = _cluster.Protect(2);
        Assert.All(_cluster.Hosts.Founders, node => Assert.Equal(Text, _cluster.Unprotect(node, revoked)));

        Manager.RevokeAllKeys(DateTimeOffset.UtcNow);

        Assert.Null(_cluster.Unprotect(1, revoked));
        await Poll.UntilAsync(() => _cluster.Hosts.Founders.All(node => _cluster.Unprotect(node, revoked) is null));
        foreach (string payload in _cluster.Hosts.Founders.Select(_cluster.Protect))
        {
            Assert.All(_cluster.Hosts.Founders, node => Assert.Equal(Text, _cluster.Unprotect(node, payload)));
        }
    }

    [Fact]
    public async Task Key_that_one_node_creates_must_be_accepted_at_once_and_become_the_default_of_all()
    {
        Guid created = Manager.CreateNewKey(DateTimeOffset.UtcNow, DateTimeOffset.UtcNow.AddDays(30)).KeyId;

        Assert.Equal(created, DefaultKeyOf(1));
        Assert.Equal(Text, _cluster.Unprotect(2, _cluster.Protect(1)));
        await Poll.UntilAsync(() => DefaultKeyOf(3) == created);
    }

    [Fact]
    public async Task Revocation_up_to_a_later_date_must_hold_although_no_valid_key_can_be_created()
    {
        string revoked = _cluster.Protect(2);

        Manager.RevokeAllKeys(DateTimeOffset.UtcNow.AddDays(1));

        await Poll.UntilAsync(() => _cluster.Hosts.Founders.All(node => _cluster.Unprotect(node, revoked) is null));
        Assert.Throws<CryptographicException>(() => _cluster.Protect(2));
        await _cluster.Hosts.WarnedAsync("up to a date in the future");
    }

    private Guid DefaultKeyOf(int node) => new(_cluster.Hosts[node].GetDataProtector("test").Protect([1]).AsSpan(4, 16));
}
