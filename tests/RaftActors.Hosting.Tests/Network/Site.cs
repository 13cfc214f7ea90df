using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Akka.Actor;
using Akka.Hosting;
using Microsoft.Extensions.DependencyInjection;
using RaftActors.Tests.Shared;

namespace RaftActors.Hosting.Tests.Network;

/// <summary>Hosts that a test configures in code, with a certificate authority and an actor that echoes.</summary>
internal sealed class Site : HostCluster
{
    public new const string SystemName = "shop";
    public const string Stream = "stock";
    public const string Secret = "5f0c1e9a7b3d48a2c6e1f7094b8d2a35";

    public static readonly TimeSpan Long = Poll.Limit;

    private readonly X509Certificate2 _authority = CreateAuthority();

    public Site(int nodes = 1)
        : base(nodes) => (Name, HostName) = (SystemName, "localhost");

    public int[] Ports => [.. Founders.Select(Port)];

    /// <summary>For a system that announces a port where nothing listens, and cannot connect to the nodes' own addresses.</summary>
    public string BehindNat() =>
        $"akka.remote.dot-netty.tcp {{ public-port = {NewPort()}, dns-use-ipv6 = on, enforce-ip-family = on }}\n";

    /// <summary>Elects a leader for every stream, and returns the index of the one of <see cref="Stream"/>.</summary>
    public static async Task<int> LeaderAsync(params ActorSystem[] systems)
    {
        await ElectAsync(systems);
        RaftStream[] members = [.. systems.Select(system => system.GetRaftStream(Stream))];
        return Array.IndexOf(members, await Elections.LeaderAsync(members));
    }

    public static Task<long> AddAsync(ActorSystem client, long amount) =>
        ActorRegistry.For(client).Get<Add>().Ask<long>(new Add(amount), 2 * Long);

    public static ActorSelection EchoOf(ActorSystem from, ActorSystem of) =>
        from.ActorSelection($"{((ExtendedActorSystem)of).Provider.DefaultAddress}/user/echo");

    public string AddressOf(int node) => Address(node);

    /// <summary>Issues a certificate, and returns options without rights.</summary>
    public RaftTlsOptions Tls(string name, int ageInDays = 1)
    {
        using ECDsa key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        CertificateRequest request = new($"CN={name}", key, HashAlgorithmName.SHA256);
        DateTimeOffset now = DateTimeOffset.UtcNow;
        using X509Certificate2 issued =
            request.Create(_authority, now.AddDays(-ageInDays), now.AddDays(1), RandomNumberGenerator.GetBytes(12));
        string file = Folder.File($"{name}-{issued.SerialNumber}");
        RaftTlsOptions tls = new() { Certificate = $"{file}.crt", Key = $"{file}.key", Authority = $"{file}.ca" };
        File.WriteAllText(tls.Certificate, issued.ExportCertificatePem());
        File.WriteAllText(tls.Key, key.ExportPkcs8PrivateKeyPem());
        File.WriteAllText(tls.Authority, _authority.ExportCertificatePem());
        return tls;
    }

    public Task<ActorSystem[]> NodesAsync(Action<RaftNodeOptions>? configure = null, Action<AkkaConfigurationBuilder>? more = null) =>
        Task.WhenAll(Founders.Select(n => NodeAsync(n, configure, more)));

    public async Task<ActorSystem> NodeAsync(
        int id, Action<RaftNodeOptions>? configure = null, Action<AkkaConfigurationBuilder>? more = null)
    {
        IServiceProvider services = await StartHostAsync(id, host => host.Services.AddHealthChecks(), (akka, _) =>
        {
            WithRaft(WithEcho(akka), id, configure).WithRaftStream<Counter>(Stream);
            more?.Invoke(akka);
        });
        return services.GetRequiredService<ActorSystem>();
    }

    public AkkaConfigurationBuilder WithRaft(AkkaConfigurationBuilder akka, int id, Action<RaftNodeOptions>? configure = null) =>
        akka.WithRaft(node =>
        {
            node.NodeId = (uint)id;
            node.Nodes = Founders.ToDictionary(n => $"{n}", AddressOf);
            node.DataPath = DataOf(id);
            configure?.Invoke(node);
        });

    /// <summary>An application with remoting that is no node.</summary>
    public async Task<ActorSystem> OutsiderAsync(string hocon = "", Action<AkkaConfigurationBuilder>? more = null)
    {
        IServiceProvider services = await StartAsync(akka =>
        {
            akka.AddHocon(
                "akka.actor.provider = remote\nakka.remote.retry-gate-closed-for = 100 ms\n"
                + $"akka.remote.dot-netty.tcp {{ hostname = \"127.0.0.1\", port = 0 }}\n{hocon}",
                HoconAddMode.Prepend);
            more?.Invoke(akka);
        });
        return services.GetRequiredService<ActorSystem>();
    }

    public Task<ActorSystem> ClientAsync(string member, RaftTlsOptions? tls = null, string hocon = "") =>
        OutsiderAsync(hocon, akka => akka.WithRaftClient<Add>(Stream, c => (c.Members, c.Tls, c.Timeout) = ([member], tls, Long)));

    public Task<IServiceProvider> StartAsync(Action<AkkaConfigurationBuilder> configure, Action<IServiceCollection>? services = null) =>
        StartHostAsync(NewOutsider(), host => services?.Invoke(host.Services), (akka, _) => configure(WithEcho(akka)));

    public override async ValueTask DisposeAsync()
    {
        await base.DisposeAsync();
        _authority.Dispose();
    }

    private static AkkaConfigurationBuilder WithEcho(AkkaConfigurationBuilder akka) =>
        akka.WithActors((system, _) => system.ActorOf(Props.Create<Echo>(), "echo"));

    private static X509Certificate2 CreateAuthority()
    {
        using ECDsa key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        CertificateRequest request = new($"CN=authority-{Guid.NewGuid()}", key, HashAlgorithmName.SHA256);
        request.CertificateExtensions.Add(new X509BasicConstraintsExtension(true, false, 0, true));
        return request.CreateSelfSigned(DateTimeOffset.UtcNow.AddYears(-1), DateTimeOffset.UtcNow.AddYears(1));
    }

    public sealed class Echo : ReceiveActor
    {
        public Echo() => Receive<string>(message => Sender.Tell(message));
    }
}
