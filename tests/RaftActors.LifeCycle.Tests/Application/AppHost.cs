using Akka.Actor;
using Akka.Cluster.Hosting;
using Akka.Cluster.Sharding;
using Akka.DependencyInjection;
using Akka.Hosting;
using Akka.Pattern;
using Akka.Remote.Hosting;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using RaftActors.Clustering;
using RaftActors.Coordination;
using RaftActors.EntityFrameworkCore;
using RaftActors.Hosting;
using RaftActors.Persistence;
using RaftActors.Tests.Shared;

namespace RaftActors.LifeCycle.Tests.Application;

/// <summary>The application's Program.cs.</summary>
internal static class AppHost
{
    public const string SystemName = "shop";
    public const string OrdersIdKey = "OrdersId";
    public const string ImportKey = "ImportFrom";
    public const string Imported = "imported";
    public const int ReturnsRetentionSeconds = 15;

    /// <param name="builder">From <see cref="NewBuilder"/>, with an action that gets the actor system before its streams start.</param>
    /// <param name="kind">What it consists of.</param>
    /// <param name="build">Its release.</param>
    /// <param name="platform">See <see cref="OtherPlatform"/>.</param>
    /// <param name="onLeading">The leader service.</param>
    /// <param name="send">The durable reader.</param>
    public static IHost Create(
        HostApplicationBuilder builder,
        AppKind kind,
        Build build,
        string? platform,
        Action<LeaderContext, CancellationToken> onLeading,
        Func<StreamId, Booked, Task> send)
    {
        builder.Services.AddSingleton(build).AddSingleton<MemoryFault>().AddSingleton(onLeading).AddSingleton(send);
        StateKind state = build.HasWrongClass ? StateKind.OnDisk : kind.State;
        Action<HostApplicationBuilder, AppKind, Build> add = (build.HasNewTypes, state) switch
        {
            _ when build.MovesAfter is not null => Add<Second.MovedLedger, Second.ILedgerCommand, Second.Client>,
            (false, StateKind.Saved) => Add<First.Ledger, First.ILedgerCommand, First.Client>,
            (false, StateKind.Bare) => Add<First.BareLedger, First.ILedgerCommand, First.Client>,
            (false, StateKind.Streamed) => Add<First.StreamedLedger, First.ILedgerCommand, First.Client>,
            (false, _) => Add<First.LedgerOnDisk, First.ILedgerCommand, First.Client>,
            (true, StateKind.Saved) => Add<Second.Ledger, Second.ILedgerCommand, Second.Client>,
            (true, StateKind.Bare) => Add<Second.BareLedger, Second.ILedgerCommand, Second.Client>,
            (true, StateKind.Streamed) => Add<Second.StreamedLedger, Second.ILedgerCommand, Second.Client>,
            (true, _) => Add<Second.LedgerOnDisk, Second.ILedgerCommand, Second.Client>,
        };
        if (platform is not null && add.Method.GetGenericArguments() is [var machine, .. var others])
        {
            add = add.Method.GetGenericMethodDefinition().MakeGenericMethod([OtherPlatform.Publish(machine, platform), .. others])
                .CreateDelegate<Action<HostApplicationBuilder, AppKind, Build>>();
        }

        if (kind.HasBank)
        {
            BankStart.AddTo(builder.Services);
        }

        add(builder, kind, build);
        builder.Services.AddRaftLeaderService<Fenced>(IAppClient.Orders).AddRaftLeaderService<Fenced>(IAppClient.Catalog);
        return builder.Build();
    }

    /// <summary>A node of the Akka.Cluster that has no streams.</summary>
    public static IHost CreateGuest(HostApplicationBuilder builder)
    {
        builder.Services.AddAkka(SystemName, (akka, services) => AddCluster(akka, builder.Configuration.GetSection("Raft"), services));
        builder.Services.AddHealthChecks();
        return builder.Build();
    }

    /// <summary>A cluster of its own, which has only a journal.</summary>
    public static IHost CreateArchive(HostApplicationBuilder builder, string address)
    {
        builder.Services.AddAkka(SystemName, akka => LogToHost(akka)
            .WithRaft(raft => (raft.NodeId, raft.Nodes["1"], raft.Hocon) = (1, address, builder.Configuration["Raft:Hocon"]))
            .WithRaftPersistence());
        return builder.Build();
    }

    /// <summary>A process that only uses the journal of these voters.</summary>
    public static IHost CreateClient(HostApplicationBuilder builder, string address, string[] voters, string stream)
    {
        Uri own = new($"akka.tcp://{address}");
        builder.Services.AddAkka(SystemName, akka => LogToHost(akka)
            .AddHocon(builder.Configuration["Raft:Hocon"]!, HoconAddMode.Prepend)
            .WithRemoting(own.Host, own.Port)
            .WithRaftPersistence(journal => (journal.Voters, journal.Stream) = (voters, stream)));
        builder.Services.AddHealthChecks();
        return builder.Build();
    }

    public static HostApplicationBuilder NewBuilder(string appSettings, ILoggerProvider log, OnGuardedStart onGuardedStart)
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(null);
        builder.Configuration.AddJsonFile(appSettings);
        builder.Logging.AddProvider(log);
        builder.Services.AddSingleton<IHostLifetime, NoSignals>().AddSingleton(onGuardedStart).AddSingleton<Stalls>().AddRaftLocks();
        return builder;
    }

    private static void Add<TMachine, TCommand, TClient>(HostApplicationBuilder builder, AppKind kind, Build build)
        where TMachine : class
        where TCommand : notnull
        where TClient : class, IAppClient
    {
        builder.Services.AddAkka(SystemName, (akka, services) =>
        {
            IConfiguration raft = builder.Configuration.GetSection("Raft");
            akka.WithExtension<Prepared>();
            _ = kind.IsSharded ? AddCluster(akka, raft, services)
                : kind.HasJournal ? LogToHost(akka).WithRaft(raft).WithRaftLease().WithRaftPersistence()
                : LogToHost(akka).WithRaft(raft).WithRaftLease();
            akka.WithRaftStream<TMachine>(IAppClient.Orders, orders => orders.Id = builder.Configuration.GetValue<uint?>(OrdersIdKey))
                .WithRaftClient<TCommand>(IAppClient.Orders);
            if (build.HasReturns)
            {
                akka.WithRaftStream<TMachine>(
                    IAppClient.Returns,
                    options => options.Settings = $"max-idempotency-bytes = 64KiB, idempotency-key-retention = {ReturnsRetentionSeconds}s");
            }

            if (builder.Configuration[ImportKey] is { } file)
            {
                akka.WithRaftStream<RaftDatabase>(Imported, options => options.ImportFrom(file, version: 1));
            }

            if (kind.HasTape)
            {
                akka.WithRaftStream<Tape>(Tape.Name);
            }

            if (kind.HasTally)
            {
                akka.WithRaftStream<Tally>(Tally.Name);
            }

            if (kind.HasBank)
            {
                akka.WithRaftStream<RaftDatabase>(
                    Bank.Name, kind.HasSmallEntries ? bank => bank.Settings = "max-entry-size = 512" : null);
            }
        });
        builder.Services.AddRaftStream<TCommand>(IAppClient.Orders).AddRaftCatalog<TMachine, TCommand>(IAppClient.Catalog);
        builder.Services.AddSingleton<IAppClient, TClient>();
        builder.Services.AddRaftReader<Publisher<TCommand>>(IAppClient.Orders, "events");
        builder.Services.AddRaftReader<Publisher<TCommand>>(IAppClient.Catalog, "events");
        builder.Services.AddRaftReader<Auditor<TCommand>>(IAppClient.Catalog, "audit");
    }

    /// <summary>Registers the shard region as <see cref="Account"/>, and the singleton's proxy as <see cref="GuardedAccount"/>.</summary>
    private static AkkaConfigurationBuilder AddCluster(AkkaConfigurationBuilder akka, IConfiguration raft, IServiceProvider services)
    {
        const string Stop = "stop";
        OnGuardedStart onStart = services.GetRequiredService<OnGuardedStart>();

        // A persistent actor stops when a write fails. Sharding starts an entity again, but nothing does that for a singleton.
        Props keeper = BackoffSupervisor.Props(
            Backoff.OnStop(PropsOf(GuardedAccount.Singleton), "account", TimeSpan.FromSeconds(0.2), TimeSpan.FromSeconds(1), 0, -1)
                .WithFinalStopMessage(message => message is Stop));
        return LogToHost(akka).WithRaftCluster(raft, journal => journal.WithHealthCheck())
            .WithShardRegion<Account>(
                "tills", PropsOf, HashCodeMessageExtractor.Create(3, _ => null), new ShardOptions { HandOffStopMessage = Stop })
            .WithSingleton<GuardedAccount>(GuardedAccount.Singleton, keeper, new ClusterSingletonOptions { TerminationMessage = Stop });

        Props PropsOf(string id) => Props.Create<GuardedAccount>(id, onStart);
    }

    private static AkkaConfigurationBuilder LogToHost(AkkaConfigurationBuilder akka) =>
        akka.ConfigureLoggers(loggers => loggers.ClearLoggers().AddLoggerFactory());

    private sealed class Publisher<TCommand>(Func<StreamId, Booked, Task> send) : IRaftReader<TCommand>
        where TCommand : notnull
    {
        public Task ReadAsync(AppliedCommand<TCommand> applied, LeaderContext leader, CancellationToken cancellationToken) =>
            send(leader.Stream.Id, applied.Events.OfType<Booked>().Single());
    }

    /// <summary>A second reader, which never fails, and so is often ahead of the first.</summary>
    private sealed class Auditor<TCommand> : IRaftReader<TCommand>
        where TCommand : notnull
    {
        public Task ReadAsync(AppliedCommand<TCommand> applied, LeaderContext leader, CancellationToken cancellationToken) =>
            Task.CompletedTask;
    }

    private sealed class Fenced(Action<LeaderContext, CancellationToken> onLeading) : ILeaderService
    {
        public Task RunAsync(LeaderContext leader, CancellationToken cancellationToken)
        {
            onLeading(leader, cancellationToken);
            return Task.Delay(Timeout.Infinite, cancellationToken);
        }
    }

    /// <summary>An extension, because start-up code may use a database before the host starts its actors.</summary>
    private sealed class Prepared : ExtensionIdProvider<Prepared>, IExtension
    {
        public override Prepared CreateExtension(ExtendedActorSystem system)
        {
            DependencyResolver.For(system).Resolver.GetService<Action<ActorSystem>>()(system);
            return this;
        }
    }

    private sealed class NoSignals : IHostLifetime
    {
        public Task WaitForStartAsync(CancellationToken cancellationToken) => Task.CompletedTask;

        public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;
    }
}
