using System.Collections.Concurrent;
using System.Runtime.CompilerServices;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Akka.Actor;
using Akka.Event;
using Akka.Hosting;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using RaftActors.Tests.Shared;

namespace RaftActors.Hosting.Tests.Network;

/// <summary>Hosted applications on the loopback interface, with a certificate authority and one log for all of them.</summary>
internal sealed class Site(int nodes = 1) : IAsyncDisposable
{
    public const string SystemName = "shop";
    public const string Stream = "stock";

    public static readonly TimeSpan Long = TimeSpan.FromSeconds(60);

    private readonly ConcurrentBag<IHost> _hosts = [];
    private readonly X509Certificate2 _authority = CreateAuthority();

    public TemporaryFolder Folder { get; } = new();

    public int[] Ports { get; } = [.. Enumerable.Range(0, nodes).Select(_ => FreePort.Next())];

    public ConcurrentQueue<LogEvent> Log { get; } = new();

    /// <summary>For a system that announces a port where nothing listens, and cannot connect to the nodes' own addresses.</summary>
    public static string BehindNat() =>
        $"akka.remote.dot-netty.tcp {{ public-port = {FreePort.Next()}, dns-use-ipv6 = on, enforce-ip-family = on }}\n";

    public static Task UntilAsync(Func<Task<bool>> condition, [CallerArgumentExpression(nameof(condition))] string what = "") =>
        Poll.UntilAsync(condition, Long, what);

    /// <summary>The index of the leader, once all nodes agree on it.</summary>
    public static async Task<int> LeaderAsync(params ActorSystem[] systems)
    {
        StreamStatus[] all = [];
        await UntilAsync(async () => (all = await Task.WhenAll(systems.Select(s => s.GetRaftStream(Stream).GetStatusAsync())))
            .All(s => s.IsReady && s.Term == all[0].Term) && all.Any(s => s.Role == Role.Leader));
        return Array.FindIndex(all, s => s.Role == Role.Leader);
    }

    public static Task<long> AddAsync(ActorSystem client, long amount) =>
        ActorRegistry.For(client).Get<Add>().Ask<long>(new Add(amount), 2 * Long);

    public static ActorSelection EchoOf(ActorSystem from, ActorSystem of) =>
        from.ActorSelection($"{((ExtendedActorSystem)of).Provider.DefaultAddress}/user/echo");

    public string AddressOf(int node) => $"localhost:{Ports[node - 1]}";

    public Task LoggedAsync(string text) => UntilAsync(() => Task.FromResult(HasLogged(text)), text);

    public bool HasLogged(string text) => Log.Any(e => $"{e.Message}".Contains(text, StringComparison.Ordinal));

    /// <summary>Issues a certificate, and returns options without rights.</summary>
    public RaftTlsOptions Tls(string name)
    {
        using ECDsa key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        CertificateRequest request = new($"CN={name}", key, HashAlgorithmName.SHA256);
        DateTimeOffset now = DateTimeOffset.UtcNow;
        using X509Certificate2 issued = request.Create(_authority, now.AddDays(-1), now.AddDays(1), RandomNumberGenerator.GetBytes(12));
        string file = Folder.File($"{name}-{issued.SerialNumber}");
        RaftTlsOptions tls = new() { Certificate = $"{file}.crt", Key = $"{file}.key", Authority = $"{file}.ca" };
        File.WriteAllText(tls.Certificate, issued.ExportCertificatePem());
        File.WriteAllText(tls.Key, key.ExportPkcs8PrivateKeyPem());
        File.WriteAllText(tls.Authority, _authority.ExportCertificatePem());
        return tls;
    }

    public Task<ActorSystem[]> NodesAsync(Action<RaftNodeOptions>? configure = null, Action<AkkaConfigurationBuilder>? more = null) =>
        Task.WhenAll(Enumerable.Range(1, nodes).Select(n => NodeAsync(n, configure, more)));

    public async Task<ActorSystem> NodeAsync(
        int id, Action<RaftNodeOptions>? configure = null, Action<AkkaConfigurationBuilder>? more = null)
    {
        IServiceProvider services = await StartAsync(akka =>
        {
            WithRaft(akka, id, configure).WithRaftStream<Counter>(Stream);
            more?.Invoke(akka);
        });
        return services.GetRequiredService<ActorSystem>();
    }

    public AkkaConfigurationBuilder WithRaft(AkkaConfigurationBuilder akka, int id, Action<RaftNodeOptions>? configure = null) =>
        akka.WithRaft(node =>
        {
            node.NodeId = (uint)id;
            node.Nodes = Enumerable.Range(1, nodes).ToDictionary(n => $"{n}", AddressOf);
            node.DataPath = Folder.File($"{id}");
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

    public async Task<IServiceProvider> StartAsync(Action<AkkaConfigurationBuilder> configure, Action<IServiceCollection>? services = null)
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(null);
        services?.Invoke(builder.Services);
        builder.Services.AddAkka(SystemName, akka => configure(akka
            .AddHocon("akka { loggers = [], stdout-loglevel = OFF }", HoconAddMode.Prepend)
            .WithActors((system, _) =>
            {
                system.EventStream.Subscribe(system.ActorOf(Props.Create(() => new Recorder(Log))), typeof(LogEvent));
                system.ActorOf(Props.Create<Echo>(), "echo");
            })));
        IHost host = builder.Build();
        try
        {
            await host.StartAsync();
        }
        catch
        {
            host.Dispose();
            throw;
        }

        _hosts.Add(host);
        return host.Services;
    }

    public async ValueTask DisposeAsync()
    {
        await Task.WhenAll(_hosts.Select(async host =>
        {
            await host.StopAsync();
            host.Dispose();
        }));
        _authority.Dispose();
        Folder.Dispose();
    }

    private static X509Certificate2 CreateAuthority()
    {
        using ECDsa key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        CertificateRequest request = new($"CN=authority-{Guid.NewGuid()}", key, HashAlgorithmName.SHA256);
        request.CertificateExtensions.Add(new X509BasicConstraintsExtension(true, false, 0, true));
        return request.CreateSelfSigned(DateTimeOffset.UtcNow.AddDays(-2), DateTimeOffset.UtcNow.AddDays(2));
    }

    public sealed class Echo : ReceiveActor
    {
        public Echo() => Receive<string>(message => Sender.Tell(message));
    }

    private sealed class Recorder : ReceiveActor
    {
        public Recorder(ConcurrentQueue<LogEvent> log) =>
            Receive<LogEvent>(e => Context.System.Settings.LogFilter.ShouldTryKeepMessage(e, out _), log.Enqueue);
    }
}
