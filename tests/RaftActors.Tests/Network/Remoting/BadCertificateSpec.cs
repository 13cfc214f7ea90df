using System.Net;
using System.Net.Sockets;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Akka.Actor;
using Akka.Remote;
using Akka.Remote.Transport.DotNetty;
using RaftActors.Remoting;
using RaftActors.Tests.Shared;
using static RaftActors.Tests.Network.Adapter.Handshake;

namespace RaftActors.Tests.Network.Remoting;

/// <summary>One peer whose TLS handshake fails must not end a healthy node, as it does with Akka.Remote's own transport.</summary>
[Trait("Tier", "Quick")]
public sealed class BadCertificateSpec : IAsyncLifetime
{
    private readonly InProcessCluster _cluster = new(3);
    private readonly X509Certificate2 _ours = Certificate("ours");
    private readonly X509Certificate2 _foreign = Certificate("foreign");

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync()
    {
        await _cluster.DisposeAsync();
        _ours.Dispose();
        _foreign.Dispose();
    }

    [Theory]
    [Trait("Tier", "Full")]
    [InlineData("closes")]
    [InlineData("says nothing")]
    [InlineData("has a foreign certificate")]
    public async Task Peer_that_fails_the_handshake_must_not_end_the_node(string bad)
    {
        int badPort = _cluster.Port(3);
        ActorSystem node = Start(1, _ours);
        ActorSystem good = Start(2, _ours);
        using TcpListener listener = new(IPAddress.Loopback, badPort);
        if (bad == "has a foreign certificate")
        {
            Start(3, _foreign);
        }
        else
        {
            listener.Start();
            _ = AcceptAsync(listener, close: bad == "closes");
        }

        Address address = AddressOf(good).WithPort(badPort);
        TaskCompletionSource failedOften = new(TaskCreationOptions.RunContinuationsAsynchronously);
        IActorRef counter = node.ActorOf(Props.Create(() => new FailureCounter(address, 3, failedOften)));
        node.EventStream.Subscribe(counter, typeof(AssociationErrorEvent));
        using (new Timer(_ => node.ActorSelection($"{address}/user").Tell("hello"), null, 0, 50))
        {
            await failedOften.Task.WaitAsync(Poll.Limit);
        }

        Assert.Null(CoordinatedShutdown.Get(node).ShutdownReason);
        await MustAnswerAsync(node, AddressOf(good));
    }

    [Fact]
    public async Task Peer_that_comes_back_with_a_good_certificate_must_be_reached_again()
    {
        ActorSystem node = Start(1, _ours);
        foreach (X509Certificate2 certificate in (X509Certificate2[])[_ours, _foreign, _ours])
        {
            ActorSystem peer = Start(2, certificate);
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

            await _cluster.StopAsync(2);
        }

        Assert.Null(CoordinatedShutdown.Get(node).ShutdownReason);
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

    private ActorSystem Start(int node, X509Certificate2 certificate) => _cluster.StartSystem(
        node,
        "akka.remote.dot-netty.tcp { enable-ssl = true, connection-timeout = 1s }",
        config => MemberSystem.Setup(config).And(new DotNettySslSetup(
            certificate,
            suppressValidation: false,
            requireMutualAuthentication: true,
            CertificateValidation.PinnedCertificate(certificate.Thumbprint))));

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
