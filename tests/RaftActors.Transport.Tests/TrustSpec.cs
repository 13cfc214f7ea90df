using System.Net;
using System.Net.Sockets;
using System.Security.Cryptography.X509Certificates;
using Akka.Remote.Transport;
using RaftActors.Transport.Tests.Support;

namespace RaftActors.Transport.Tests;

/// <summary>Chains with intermediates: whom an authority vouches for, and whom it does not.</summary>
[Trait("Tier", "Quick")]
public sealed class TrustSpec(OpenSslFiles files) : IClassFixture<OpenSslFiles>
{
    private const string NoAuthority = "is not a trusted authority";

    [Theory]
    [InlineData("root.crt")]
    [InlineData("issuer.crt")]
    public async Task Certificate_with_its_intermediate_must_be_accepted_on_every_reconnect(string authority)
    {
        OpenSslFiles.Folder folder = await files.MakeAsync();
        await using LoneTransport first = await folder.StartAsync(authority: authority);
        await using LoneTransport second = await folder.StartAsync(authority: authority);

        for (int connection = 0; connection < 4; connection++)
        {
            Assert.Equal("CN=ec", await first.GreetAsync(second));
        }
    }

    // The script writes the peer's file "c".
    [Theory]
    [InlineData("cat rsa.crt rsa.key > c")]
    [InlineData("cat rsa.crt issuer.crt root.crt rsa.key > c")]
    [InlineData("ca below issuer; leaf p below; cat p.crt below.crt p.key > c")]
    [InlineData("cp issuer.key renewed.key; ca renewed root -subj /CN=issuer; leaf p renewed; cat p.crt renewed.crt p.key > c")]
    public async Task Intermediate_as_the_authority_must_vouch_for_what_is_below_it(string script)
    {
        OpenSslFiles.Folder folder = await files.MakeAsync(script);
        await using LoneTransport node = await folder.StartAsync(authority: "issuer.crt");
        await using LoneTransport peer = await folder.StartAsync("c", "", "issuer.crt");

        Assert.Equal("CN=ec", await peer.GreetAsync(node));
        Assert.NotEqual("CN=ec", await node.GreetAsync(peer));
    }

    [Theory]
    [InlineData(NoAuthority, "leaf p root; cat p.crt issuer.crt root.crt p.key > c")]
    [InlineData(NoAuthority, "ca sibling root; leaf p sibling; cat p.crt sibling.crt issuer.crt root.crt p.key > c")]
    [InlineData(NoAuthority, "ca twin root -subj /CN=issuer -set_serial 0x$(openssl x509 -in issuer.crt -noout -serial | cut -d= -f2); "
        + "leaf p twin; cat p.crt twin.crt p.key > c")]
    [InlineData("signature", "ca twin root -subj /CN=issuer; leaf p twin -addext authorityKeyIdentifier=none; cat p.crt p.key > c")]
    [InlineData("is not valid", "leaf p rsa; cat p.crt rsa.crt issuer.crt p.key > c")]
    [InlineData("is not valid", "leaf p issuer -addext extendedKeyUsage=codeSigning; cat p.crt p.key > c")]
    [InlineData("subtree", "ca issuer root -addext 'nameConstraints=critical,permitted;DNS:ours.test'; "
        + "leaf p issuer -addext subjectAltName=DNS:theirs.test; cat p.crt p.key > c")]
    public async Task Intermediate_as_the_authority_must_vouch_for_nothing_else(string reason, string script)
    {
        OpenSslFiles.Folder folder = await files.MakeAsync(script);

        await MustRefuseAsync(folder, "issuer.crt", reason);
    }

    [Fact]
    public async Task Root_that_a_peer_sends_must_change_nothing()
    {
        OpenSslFiles.Folder folder = await files.MakeAsync("ca sibling root; leaf p sibling");
        Tls.Trust trust = new([Load("issuer")]);

        // .NET leaves the root out when it sends a chain. Other programs do not.
        Assert.Empty(FlawsOf("ec"));
        Assert.NotEmpty(FlawsOf("p"));

        X509Certificate2 Load(string name) => X509CertificateLoader.LoadCertificateFromFile(folder.File($"{name}.crt"));

        string[] FlawsOf(string name)
        {
            using X509Chain chain = new() { ChainPolicy = trust.ChainPolicy() };
            chain.ChainPolicy.ExtraStore.AddRange(new[] { Load("issuer"), Load("sibling"), Load("root") });
            Assert.False(chain.Build(Load(name)));
            return trust.FlawsOf(chain);
        }
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Expiry_at_or_below_a_trusted_intermediate_must_be_refused(bool ofIntermediate)
    {
        using TestAuthority root = new("root");
        using TestAuthority issuer = new("old", ofIntermediate ? DateTimeOffset.UtcNow.AddDays(-1) : null, root);
        using X509Certificate2 peer = issuer.Issue("peer", expired: !ofIntermediate);
        OpenSslFiles.Folder folder = await files.MakeAsync();
        File.WriteAllText(folder.File("old.crt"), issuer.Pem);
        File.WriteAllBytes(folder.File("c"), peer.Export(X509ContentType.Pkcs12));

        await MustRefuseAsync(folder, "old.crt", "has expired");
    }

    [Theory]
    [InlineData("root.crt")]
    [InlineData("")]
    public async Task Address_in_a_certificate_must_not_be_called(string authority)
    {
        using TcpListener listener = new(IPAddress.Loopback, 0);
        listener.Start();
        string url = $"http://{listener.LocalEndpoint}/";
        OpenSslFiles.Folder folder = await files.MakeAsync($"""
            ca unknown root
            leaf p unknown -addext 'authorityInfoAccess=caIssuers;URI:{url},OCSP;URI:{url}' -addext crlDistributionPoints=URI:{url}
            cat p.crt p.key > c
            """);

        await MustRefuseAsync(folder, authority, "[CN=unknown] " + NoAuthority);

        Assert.False(listener.Pending());
    }

    // In both directions. The peer, whose file is "c", trusts the node.
    private static async Task MustRefuseAsync(OpenSslFiles.Folder folder, string authority, string reason)
    {
        await using LoneTransport node = await folder.StartAsync(authority: authority);
        await using LoneTransport peer = await folder.StartAsync("c", "");

        Exception refused = await Assert.ThrowsAsync<InvalidAssociationException>(() => node.ConnectAsync(peer.Address));
        Assert.Contains(reason, refused.Message, StringComparison.Ordinal);

        // With TLS 1.3 the caller's handshake may end before it is refused.
        _ = await Record.ExceptionAsync(() => peer.ConnectAsync(node.Address));
        Assert.Contains(reason, await node.LoggedAsync("was refused"), StringComparison.Ordinal);
    }
}
