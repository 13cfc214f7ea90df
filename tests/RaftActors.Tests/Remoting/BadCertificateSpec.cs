using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Akka.Actor;
using Akka.Actor.Setup;
using Akka.Configuration;
using Akka.Event;
using Akka.Remote;
using Akka.Remote.Transport.DotNetty;
using RaftActors.Remoting;
using RaftActors.Tests.Shared;
using RaftActors.Tests.Support;

namespace RaftActors.Tests.Remoting;

/// <summary>One peer whose TLS handshake fails must not end a healthy node, as it does with Akka.Remote's own transport.</summary>
public sealed class BadCertificateSpec : IDisposable
{
    private readonly X509Certificate2 _ours = Certificate("ours");
    private readonly X509Certificate2 _foreign = Certificate("foreign");

    public void Dispose()
    {
        _ours.Dispose();
        _foreign.Dispose();
    }

    [Theory]
    [InlineData("closes")]
    [InlineData("says nothing")]
    [InlineData("has a foreign certificate")]
    public async Task Peer_that_fails_the_handshake_must_not_end_the_node(string bad)
    {
        int badPort = FreePort.Next();
        using ActorSystem node = Create(_ours, FreePort.Next());
        using ActorSystem good = Create(_ours, FreePort.Next());
        using TcpListener listener = new(IPAddress.Loopback, badPort);
        using ActorSystem? foreign = bad == "has a foreign certificate" ? Create(_foreign, badPort) : null;
        if (foreign is null)
        {
            listener.Start();
            _ = AcceptAsync(listener, close: bad == "closes");
        }

        Address address = AddressOf(good).WithPort(badPort);
        TaskCompletionSource failedOften = new(TaskCreationOptions.RunContinuationsAsynchronously);
        IActorRef counter = node.ActorOf(Props.Create(() => new FailureCounter(address, 3, failedOften)));
        node.EventStream.Subscribe(counter, typeof(AssociationErrorEvent));
        ConcurrentQueue<string> lines = new();
        node.EventStream.Subscribe(node.ActorOf(Props.Create(() => new LineReader(lines))), typeof(LogEvent));
        using (new Timer(_ => node.ActorSelection($"{address}/user").Tell("hello"), null, 0, 50))
        {
            await Poll.UntilAsync(() => Task.FromResult(lines), _ => failedOften.Task.IsCompleted);
        }

        Assert.Null(CoordinatedShutdown.Get(node).ShutdownReason);
        await MustAnswerAsync(node, AddressOf(good));
        await Task.WhenAll(node.Terminate(), good.Terminate(), foreign?.Terminate() ?? Task.CompletedTask);
    }

    [Fact]
    public async Task Peer_that_comes_back_with_a_good_certificate_must_be_reached_again()
    {
        int port = FreePort.Next();
        using ActorSystem node = Create(_ours, FreePort.Next());
        foreach (X509Certificate2 certificate in (X509Certificate2[])[_ours, _foreign, _ours])
        {
            using ActorSystem peer = Create(certificate, port);
            if (certificate == _ours)
            {
                await MustAnswerAsync(node, AddressOf(peer));
            }
            else
            {
                Address address = AddressOf(peer);
                TaskCompletionSource failedOften = new(TaskCreationOptions.RunContinuationsAsynchronously);
                IActorRef counter = node.ActorOf(Props.Create(() => new FailureCounter(address, 5, failedOften)));
                node.EventStream.Subscribe(counter, typeof(AssociationErrorEvent));
                Assert.False(await Poll.UntilAsync(() => AnswersAsync(node, address), answers => answers || failedOften.Task.IsCompleted));
            }

            await peer.Terminate();
        }

        Assert.Null(CoordinatedShutdown.Get(node).ShutdownReason);
        await node.Terminate();
    }

    private static Task MustAnswerAsync(ActorSystem node, Address peer) => Poll.UntilAsync(() => AnswersAsync(node, peer));

    // While the address is closed after a failure, the dead letters answer that there is nobody.
    private static async Task<bool> AnswersAsync(ActorSystem node, Address peer)
    {
        try
        {
            return (await node.ActorSelection($"{peer}/user").Ask<ActorIdentity>(new Identify(1), TimeSpan.FromSeconds(1))).Subject is not null;
        }
        catch (AskTimeoutException)
        {
            return false;
        }
    }

    private static Address AddressOf(ActorSystem system) => ((ExtendedActorSystem)system).Provider.DefaultAddress;

    private static ActorSystem Create(X509Certificate2 certificate, int port)
    {
        Config config = ConfigurationFactory.ParseString("""
            akka.loglevel = INFO
            akka.stdout-loglevel = OFF
            akka.remote.dot-netty.tcp { enable-ssl = true, connection-timeout = 1s }
            """).WithFallback(TestConfig.Remoting(port)).WithFallback(TestConfig.Fast);
        ActorSystemSetup setup = MemberSystem.Setup(config)
            .And(new DotNettySslSetup(certificate, suppressValidation: false, requireMutualAuthentication: true, CertificateValidation.PinnedCertificate(certificate.Thumbprint)));
        return ActorSystem.Create("tls", setup);
    }

    private static X509Certificate2 Certificate(string name)
    {
        using RSA key = RSA.Create(2048);
        CertificateRequest request = new($"CN={name}", key, HashAlgorithmName.SHA256, RSASignaturePadding.Pkcs1);
        using X509Certificate2 made = request.CreateSelfSigned(DateTimeOffset.UtcNow.AddDays(-1), DateTimeOffset.UtcNow.AddDays(1));
        return X509CertificateLoader.LoadPkcs12(made.Export(X509ContentType.Pfx), null);
    }

    private static async Task AcceptAsync(TcpListener listener, bool close)
    {
        List<Socket> open = [];
        try
        {
            while (true)
            {
                Socket socket = await listener.AcceptSocketAsync();
                if (close)
                {
                    socket.Dispose();
                }
                else
                {
                    open.Add(socket);
                }
            }
        }
        catch (Exception e) when (e is SocketException or ObjectDisposedException)
        {
            // The test is over.
            open.ForEach(s => s.Dispose());
        }
    }

    private sealed class LineReader : ReceiveActor
    {
        public LineReader(ConcurrentQueue<string> lines) => Receive<LogEvent>(e => lines.Enqueue(e.ToString()));
    }

    private sealed class FailureCounter : ReceiveActor
    {
        private int _failures;

        public FailureCounter(Address address, int enough, TaskCompletionSource reached) =>
            Receive<AssociationErrorEvent>(e =>
            {
                if (e.RemoteAddress == address && ++_failures == enough)
                {
                    reached.TrySetResult();
                }
            });
    }
}
