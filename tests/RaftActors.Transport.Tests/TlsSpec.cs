using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Cryptography.X509Certificates;
using Akka.Actor;
using Akka.Event;
using Akka.Remote.Transport.DotNetty;
using Google.Protobuf;
using RaftActors.Tests.Shared;
using RaftActors.Transport.Connections;
using RaftActors.Transport.Tests.Support;

namespace RaftActors.Transport.Tests;

/// <summary>Who gets in over TLS. A peer that is refused must never trouble the others.</summary>
[Trait("Tier", "Quick")]
public sealed class TlsSpec : IDisposable
{
    private readonly TemporaryFolder _folder = new();
    private readonly TestAuthority _ours = new("ours");
    private readonly TestAuthority _foreign = new("foreign");

    public TlsSpec()
    {
        File.WriteAllText(_folder.File("authorities.pem"), _ours.Pem);
        _ours.IssueTo(_folder.File("node.pfx"));
    }

    public void Dispose()
    {
        _ours.Dispose();
        _foreign.Dispose();
        _folder.Dispose();
    }

    [Theory]
    [InlineData(false, false)]
    [InlineData(true, false)]
    [InlineData(false, true)]
    public async Task Nodes_of_one_authority_must_trust_each_other(bool callerIsDotNetty, bool otherIsDotNetty)
    {
        await using TestNode caller = Start("node.pfx", dotNetty: callerIsDotNetty);
        await using TestNode other = Start("node.pfx", dotNetty: otherIsDotNetty);
        Assert.Equal("akka.ssl.tcp", caller.Address.Protocol);

        Assert.Equal("hello", await caller.AskAsync(other, "hello"));
        Assert.Equal("back", await other.AskAsync(caller, "back"));
        byte[] large = new byte[100_000];
        new Random(3).NextBytes(large);
        Assert.Equal(large, await caller.AskAsync(other, large));
    }

    [Theory]
    [InlineData("foreign", "is not valid")]
    [InlineData("expired", "is not valid")]
    public async Task A_peer_with_a_wrong_certificate_must_be_refused_and_nobody_else(string which, string reason)
    {
        (which == "foreign" ? _foreign : _ours).IssueTo(_folder.File("wrong.pfx"), "stranger", expired: which == "expired");
        await using TestNode node = Start("node.pfx");
        await using TestNode good = Start("node.pfx");
        await using TestNode stranger = Start("wrong.pfx", "suppress-validation = on");

        stranger.EchoOf(node).Tell("let me in");
        Assert.Contains(reason, await node.LoggedAsync("A connection from"), StringComparison.Ordinal);

        // And we do not go to it either.
        node.EchoOf(stranger).Tell("who are you?");
        Assert.Contains(reason, await node.LoggedAsync("Cannot connect to"), StringComparison.Ordinal);
        Assert.Equal("hello", await good.AskAsync(node, "hello"));
        Assert.False(node.System.WhenTerminated.IsCompleted);
    }

    [Fact]
    public async Task A_peer_without_a_common_cipher_must_be_refused_with_the_reason()
    {
        // A TLS 1.2 ClientHello that offers only TLS_RSA_WITH_NULL_MD5. Windows does not let a program choose its ciphers.
        byte[] hello = [0x16, 3, 1, 0, 45, 1, 0, 0, 41, 3, 3, .. new byte[32], 0, 0, 2, 0, 1, 1, 0];
        await using TestNode node = Start("node.pfx");
        using TcpClient client = new();
        await client.ConnectAsync(IPAddress.Loopback, node.Address.Port!.Value);

        await client.GetStream().WriteAsync(hello);

        string line = await node.LoggedAsync("A connection from");
        Assert.DoesNotContain("inner exception", line, StringComparison.Ordinal);
        Assert.Contains(OperatingSystem.IsLinux() ? "no shared cipher" : "Authentication failed", line, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_peer_without_a_certificate_must_be_refused_and_nobody_else()
    {
        await using TestNode node = Start("node.pfx");
        using TcpClient client = new();
        await client.ConnectAsync(IPAddress.Loopback, node.Address.Port!.Value);
        await using SslStream stream = new(client.GetStream(), false, (_, _, _, _) => true);

        // With TLS 1.3 the client learns of the refusal when it reads.
        await Assert.ThrowsAnyAsync<IOException>(async () =>
        {
            await stream.AuthenticateAsClientAsync("localhost");
            if (await stream.ReadAsync(new byte[1]) == 0)
            {
                throw new EndOfStreamException();
            }
        });

        Assert.Contains("it shows no certificate", await node.LoggedAsync("A connection from"), StringComparison.Ordinal);
        await using TestNode good = Start("node.pfx");
        Assert.Equal("hello", await good.AskAsync(node, "hello"));
    }

    [Fact]
    public async Task A_peer_that_accepts_and_closes_must_fail_this_connection_only()
    {
        await using TestNode node = Start("node.pfx");
        using Socket listener = new(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        listener.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        listener.Listen();
        Address address = node.Address.WithPort(((IPEndPoint)listener.LocalEndPoint!).Port);

        node.System.ActorSelection(new RootActorPath(address) / "user" / "echo").Tell("anybody?");
        (await listener.AcceptAsync().WaitAsync(TestNode.Long)).Dispose();

        await node.LoggedAsync("Cannot connect to");
        await using TestNode good = Start("node.pfx");
        Assert.Equal("hello", await node.AskAsync(good, "hello"));
    }

    [Fact]
    public async Task A_renewed_certificate_must_be_used_without_a_restart_and_a_broken_file_must_not()
    {
        using X509Certificate2 first = _ours.Issue("first");
        string key = first.GetECDsaPrivateKey()!.ExportPkcs8PrivateKeyPem();
        File.WriteAllText(_folder.File("own.pem"), first.ExportCertificatePem() + "\n" + key);
        await using TestNode node = Start("own.pem", "require-mutual-authentication = off");
        Assert.Equal("CN=first", await SubjectAsync(node));

        _ours.IssueTo(_folder.File("own.pem"), "second");
        Assert.Equal("CN=second", await SubjectAsync(node));

        File.WriteAllText(_folder.File("own.pem"), "half a file");
        Assert.Equal("CN=second", await SubjectAsync(node));
        await node.LoggedAsync("has changed but cannot be used");
    }

    [Theory]
    [InlineData("localhost", true)]
    [InlineData("elsewhere", false)]
    public async Task The_name_in_a_certificate_must_be_checked_when_that_is_set(string name, bool welcome)
    {
        _ours.IssueTo(_folder.File("named.pfx"), name);
        await using TestNode other = Start("named.pfx", outside: "public-hostname = localhost");
        await using TestNode node = Start("node.pfx", "validate-certificate-hostname = on");

        if (welcome)
        {
            Assert.Equal("hello", await node.AskAsync(other, "hello"));
            return;
        }

        node.EchoOf(other).Tell("hello");
        Assert.Contains("does not name the host [localhost]", await node.LoggedAsync("Cannot connect to"), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_certificate_given_by_the_program_must_do()
    {
        using X509Certificate2 certificate = _ours.Issue("localhost");
        DotNettySslSetup ssl = new(certificate, suppressValidation: true);
        await using TestNode caller = TestNode.Start(
            "akka.remote.dot-netty.tcp.enable-ssl = on", setup: config => BootstrapSetup.Create().WithConfig(config).And(ssl));
        await using TestNode node = Start("node.pfx");

        IActorRef echo = await caller.EchoOf(node).ResolveOne(TestNode.Long);

        Assert.Equal("hello", await echo.Ask<string>("hello", TestNode.Long));
    }

    [Theory]
    [InlineData("missing.pfx", "secret", "missing.pfx")]
    [InlineData("node.pfx", "wrong", "node.pfx")]
    [InlineData("", "", "ssl.certificate.path")]
    public void A_file_that_cannot_be_used_must_be_named_at_the_start(string file, string password, string expected)
    {
        string path = file.Length > 0 ? _folder.File(file) : "";
        Exception refused = Assert.ThrowsAny<Exception>(() => TestNode.Start($$"""
            akka.remote.dot-netty.tcp { enable-ssl = on, ssl.certificate { path = {{TestHocon.Quote(path)}}, password = "{{password}}" } }
            """));

        Assert.Contains(expected, refused.ToString(), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(32)]
    [InlineData(0)]
    public async Task Messages_must_pass_a_full_socket_with_or_without_own_threads(int threads)
    {
        string settings = $"reader-threads = {threads}, send-buffer-size = 8000b";
        await using TestNode caller = Start("node.pfx", outside: settings);
        await using TestNode other = Start("node.pfx", outside: settings);
        byte[] large = new byte[120_000];
        new Random(4).NextBytes(large);

        Assert.Equal(large, await caller.AskAsync(other, large));
    }

    // A close that enters OpenSSL beside the reading thread kills the process, but only once in some hundred rounds.
    [Fact]
    public async Task A_close_while_the_peer_sends_must_deliver_the_last_frame_and_log_nothing()
    {
        await using LoneTransport node = await LoneTransport.StartAsync("enable-ssl = on, ssl.secret = abcdefghijklmnopqrstuvwxyz012345");
        ByteString record = ByteString.CopyFrom(new byte[16_000]);
        for (int round = 0; round < 200; round++)
        {
            Connection leaving = await node.ConnectAsync(node.Address);
            Connection sending = await node.AcceptedAsync();
            (Received here, Received there) = (new(leaving), new(sending));
            Task flood = Task.Run(() => Enumerable.Range(0, 200).Count(_ => sending.Write(record)));
            await here.FrameAsync();

            Assert.True(leaving.Write(ByteString.CopyFrom(7)));
            await leaving.LeaveAsync();

            Assert.Equal(7, Assert.Single(await there.FrameAsync()));
            await there.EndAsync();
            await flood;
        }

        Assert.DoesNotContain(node.Log, line => line.LogLevel() >= LogLevel.WarningLevel);
    }

    private static async Task<string> SubjectAsync(TestNode node)
    {
        using TcpClient client = new();
        await client.ConnectAsync(IPAddress.Loopback, node.Address.Port!.Value);
        await using SslStream stream = new(client.GetStream(), false, (_, _, _, _) => true);
        await stream.AuthenticateAsClientAsync("localhost").WaitAsync(TestNode.Long);
        return stream.RemoteCertificate!.Subject;
    }

    private TestNode Start(string certificate, string ssl = "", bool dotNetty = false, string outside = "") => TestNode.Start($$"""
        akka.remote.dot-netty.tcp {
          {{outside}}
          enable-ssl = on
          ssl {
            certificate { path = {{TestHocon.Quote(_folder.File(certificate))}}, password = "{{TestAuthority.Password}}" }
            trusted-authorities = {{TestHocon.Quote(_folder.File("authorities.pem"))}}
            # DotNetty knows the system's authorities only.
            suppress-validation = {{(dotNetty ? "on" : "off")}}
            {{ssl}}
          }
        }
        """, dotNetty: dotNetty);
}
