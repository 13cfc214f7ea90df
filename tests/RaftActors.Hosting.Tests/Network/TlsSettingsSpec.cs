using System.Security.Cryptography.X509Certificates;
using Akka.Actor;
using Akka.Hosting;
using Akka.Remote.Transport.DotNetty;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;

namespace RaftActors.Hosting.Tests.Network;

/// <summary>TLS that is meant is in force, or the start fails.</summary>
[Trait("Tier", "Quick")]
public sealed class TlsSettingsSpec
{
    private const string Tcp = "akka.remote.dot-netty.tcp";

    [Theory]
    [InlineData("Hocon", $"akka.remote {{ }} }}\n{Tcp}.enable-ssl = on", "line 1, column 17")]
    [InlineData("Hocon", "include \"tls.conf\"", "only a file can include")]
    [InlineData("Hocon", $"{Tcp}.enable-tls = on", $"nearest is '{Tcp}.enable-ssl'")]
    [InlineData("Hocon", $"{Tcp}.enableSsl = on", $"nearest is '{Tcp}.enable-ssl'")]
    [InlineData("Hocon", $"{Tcp}.ssl.enabled = on", $"nearest is '{Tcp}.enable-ssl'")]
    [InlineData("Hocon", "akka.remote.dotnetty.tcp.enable-ssl = on", $"nearest is '{Tcp}.enable-ssl'")]
    [InlineData("Hocon", "akka.remote.enable-ssl = on", $"nearest is '{Tcp}.enable-ssl'")]
    [InlineData("Hocon", "enable-ssl = on", $"nearest is '{Tcp}.enable-ssl'")]
    [InlineData("Hocon", $"{Tcp}.ssl.trusted-authority = ca", $"nearest is '{Tcp}.ssl.trusted-authorities'")]
    [InlineData("Hocon", $"{Tcp}.trusted-authorities = ca", $"nearest is '{Tcp}.ssl.trusted-authorities'")]
    [InlineData("Hocon", $"{Tcp}.tls.certificate.path = a", $"nearest is '{Tcp}.ssl.certificate.path'")]
    [InlineData("Tls", "true", "must be a section")]
    [InlineData("Tls:Certificate", "node.pfx", "Tls:Authority")]
    [InlineData("Tls:Authority", "ca.pem", "Tls:Certificate")]
    [InlineData("Tls:Operators", "ops", "must be a list")]
    [InlineData("Tls:Operator:0", "ops", "the key 'Operator' is unknown. The keys of RaftTlsOptions are Applications, Authority, ")]
    [InlineData("Ssl:Certificate", "node.pfx", "the key 'Ssl' is unknown. The keys of RaftNodeOptions are ")]
    public void Mistake_must_be_named(string key, string value, string expected) =>
        Assert.Contains(expected, Assert.Throws<RaftConfigurationException>(() => WithRaft(key, value)).Message, StringComparison.Ordinal);

    [Fact]
    public void Valid_HOCON_must_be_read_whole()
    {
        Akka.Configuration.Config config = WithRaft(
            "Hocon", $"mail.enable-ssl = on\r\n{Tcp}.SSL {{ certificate {{ path = a }}, Trusted-Authorities = b }}").Configuration.Value;

        Assert.Equal(("a", "b"), (config.GetString($"{Tcp}.ssl.certificate.path"), config.GetString($"{Tcp}.ssl.trusted-authorities")));
    }

    [Fact]
    public async Task Settings_of_a_stream_must_be_read_strictly()
    {
        await using Site site = new();

        Exception refused = await Assert.ThrowsAnyAsync<Exception>(() => site.StartAsync(
            akka => site.WithRaft(akka, 1).WithRaftStream<Counter>("a", s => s.Settings = "} client-timeout = 1s")));

        Assert.Contains("line 1, column 1", refused.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("enable-ssl", "off")]
    [InlineData("enable-tls", "on")]
    [InlineData("ssl.suppress-validation", "on")]
    [InlineData("ssl.require-mutual-authentication", "off")]
    [InlineData("ssl.trusted-authorities", "\"\"")]
    [InlineData("applied-adapters", "[]")]
    public async Task Application_setting_that_defeats_the_options_must_stop_the_start(string key, string value)
    {
        await using Site site = new();
        RaftTlsOptions tls = site.Tls("node1");
        tls.Members["1"] = "node1";

        Exception refused = await Assert.ThrowsAnyAsync<Exception>(
            () => site.NodeAsync(1, n => n.Tls = tls, akka => akka.AddHocon($"{Tcp}.{key} = {value}", HoconAddMode.Prepend)));

        Assert.Contains($"Setting '{Tcp}.{key}'", refused.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Unsafe_and_misspelt_settings_must_work_with_a_warning()
    {
        await using Site site = new();

        await site.NodeAsync(1, n => n.Hocon = $"{Tcp} {{ ssl.certificate.path = a, maximum-framesize = 1MiB }}, raft-actor.node-id = 2");

        await site.LoggedAsync("connections are plaintext");
        await site.LoggedAsync($"Did you mean {Tcp}.maximum-frame-size?");
        await site.LoggedAsync("Did you mean raft-actors?");
    }

    [Fact]
    public async Task Validator_of_the_application_must_be_asked_and_not_replace_a_required_authority()
    {
        await using Site site = new();
        await using Site foreign = new();
        RaftTlsOptions tls = site.Tls("node1");
        using X509Certificate2 certificate = X509Certificate2.CreateFromPemFile(tls.Certificate!, tls.Key);
        DotNettySslSetup setup = new(certificate, false, true, false, (peer, _, _, _, _) => peer?.Subject != "CN=revoked");
        await site.NodeAsync(1, n => n.Tls = tls, akka => akka.AddSetup(setup));
        RaftTlsOptions stranger = foreign.Tls("stranger");
        stranger.Authority = tls.Authority;

        Assert.Single(await StatusAsync(site.Tls("ops")));
        await Assert.ThrowsAsync<NodeUnreachableException>(() => StatusAsync(site.Tls("revoked")));
        await site.LoggedAsync("validator refuses its certificate [CN=revoked]");
        await Assert.ThrowsAsync<NodeUnreachableException>(() => StatusAsync(stranger));
        Assert.False(site.HasLogged("Unsafe") || site.HasLogged("Did you mean"));

        async Task<IReadOnlyList<string>> StatusAsync(RaftTlsOptions own)
        {
            ActorSystem client = await site.ClientAsync(site.AddressOf(1), own);
            return await new RaftAdmin(client).GetStatusAsync(site.AddressOf(1), Site.SystemName, Site.Long);
        }
    }

    private static AkkaConfigurationBuilder WithRaft(string key, string value) =>
        new AkkaConfigurationBuilder(new ServiceCollection(), "test").WithRaft(new ConfigurationBuilder()
            .AddInMemoryCollection([new("NodeId", "1"), new("Nodes:1", "localhost:1"), new(key, value)]).Build());
}
