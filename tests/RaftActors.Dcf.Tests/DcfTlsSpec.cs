using System.Security.Cryptography.X509Certificates;
using RaftActors.Protocol;
using RaftActors.Tests.Shared;
using Xunit;

namespace RaftActors.Dcf.Tests;

/// <summary>Encrypted connections from DCF's parameters, with a key whose password only the application can decrypt.</summary>
[Trait("Tier", "Quick")]
public sealed class DcfTlsSpec : IAsyncLifetime
{
    private static readonly StreamId One = new(1);

    private readonly DcfCluster _cluster = new();
    private readonly TestCertificates _certificates;
    private readonly TestNode[] _nodes = new TestNode[3];

    public DcfTlsSpec() => _certificates = new TestCertificates(_cluster.Folder);

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync()
    {
        await _cluster.DisposeAsync();
        _certificates.Dispose();
    }

    [Fact]
    public async Task Nodes_talk_encrypted_and_refuse_who_has_a_certificate_of_another_authority_or_a_revoked_one()
    {
        using X509Certificate2 stranger = TestCertificates.Authority("somebody else's");
        using X509Certificate2 revoked = await _certificates.WriteAsync(3);
        await _certificates.RevokeAsync(revoked);
        (await _certificates.WriteAsync(1)).Dispose();
        (await _certificates.WriteAsync(2)).Dispose();
        await StartAsync(1);
        await StartAsync(2);
        await StartAsync(3);

        // Node 3 is refused, and a new stream would wait election timeouts for it.
        await _nodes[0].ElectAsync(One);
        await Poll.UntilAsync(async () => (await _nodes[1].Dcf.QueryLeaderInfoAsync(One)).Node == new NodeId(1), what: "node 1 leads");

        // After a slow start, an election may be under way. And a node that does not answer within its timeout counts as not connected.
        await Poll.UntilAsync(async () => (await _nodes[1].Dcf.UniversalWriteAsync(One, "secret"u8.ToArray())).IsCommitted);
        await Poll.UntilAsync(() => _nodes[0].Dcf.GetConnStatusAsync(One, 2));
        Assert.Equal("akka.ssl.tcp", ((Akka.Actor.ExtendedActorSystem)_nodes[0].Dcf.System).Provider.DefaultAddress.Protocol);
        Assert.False(await _nodes[0].Dcf.GetConnStatusAsync(One, 3));
        Assert.Empty(_nodes[2].Committed);

        // With a certificate of another authority it is refused as well, and with a good one it belongs to the cluster.
        (await _certificates.WriteAsync(3, stranger)).Dispose();
        await RestartAsync(3);
        Assert.False(await _nodes[0].Dcf.GetConnStatusAsync(One, 3));
        (await _certificates.WriteAsync(3)).Dispose();
        await RestartAsync(3);
        await Poll.UntilAsync(() => _nodes[2].Committed.Any(c => c.Text == "secret"), what: "node 3 has the write");
    }

    [Fact]
    public async Task What_is_missing_is_named()
    {
        (await _certificates.WriteAsync(1)).Dispose();
        await RefusedAsync("SSL_CERT is not");
        await RefusedAsync("SSL_CA is not", ("SSL_CERT", "1.pem"));
        await RefusedAsync("has a password", ("SSL_CERT", "1.pem"), ("SSL_CA", "ca.pem"));
        await RefusedAsync("RegisterDecryptPwd", ("SSL_CERT", "1.pem"), ("SSL_CA", "ca.pem"), ("SSL_PWD_CIPHERTEXT", "x"));
        await RefusedAsync("cannot be read", ("SSL_CERT", "9.pem"), ("SSL_CA", "ca.pem"));
        await RefusedAsync("cannot be used together", ("SSL_CERT", "1.pem"), ("SSL_CA", "ca.pem"), ("SSL_PWD_PLAINTEXT", "wrong"));
        await using Dcf secret = new();
        Assert.Equal(string.Empty, await secret.GetParamAsync("SSL_PWD_PLAINTEXT"));
        await secret.SetParamAsync("SSL_PWD_PLAINTEXT", TestCertificates.Password);
        Assert.Equal("******", await secret.GetParamAsync("SSL_PWD_PLAINTEXT"));
    }

    private async Task RefusedAsync(string says, params (string Name, string Value)[] values)
    {
        await using Dcf node = new(new DcfOptions { DataPath = _cluster.Folder.Path });
        await node.SetParamAsync("SSL_KEY", _cluster.Folder.File("1.key"));
        foreach ((string name, string value) in values)
        {
            await node.SetParamAsync(name, name.StartsWith("SSL_PWD", StringComparison.Ordinal) ? value : _cluster.Folder.File(value));
        }

        DcfConfigurationException refused =
            await Assert.ThrowsAsync<DcfConfigurationException>(() => node.StartAsync(1, _cluster.ThreeNodes));
        Assert.Contains(says, refused.Message, StringComparison.Ordinal);
    }

    private async Task RestartAsync(uint id)
    {
        await _cluster.StopAsync((int)id);
        await StartAsync(id);
    }

    private async Task StartAsync(uint id)
    {
        TestNode node = _nodes[id - 1] = _cluster.Create(id, more: "raft-actors.stream-defaults.wait-for-all-founders = off");
        await TestCertificates.SetAsync(node.Dcf, _cluster.Folder.Path, id);
        await node.Dcf.StartAsync(id, _cluster.ThreeNodes);
    }
}
