using Akka.Hosting;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using RaftActors.Coordination;
using RaftActors.Hosting;
using RaftActors.Persistence;
using RaftActors.Tests.Shared;

namespace RaftActors.LifeCycle.Tests.Application;

/// <summary>The application's Program.cs.</summary>
internal static class AppHost
{
    public const string SystemName = "shop";

    public static IHost Create(
        string appSettings,
        Build build,
        string? platform,
        bool isOnDisk,
        ILoggerProvider log,
        Action<LeaderContext> onLeading,
        Action<StreamId, Booked> send)
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(null);
        builder.Configuration.AddJsonFile(appSettings);
        builder.Logging.AddProvider(log);
        builder.Services.AddSingleton<IHostLifetime, NoSignals>().AddSingleton(build).AddSingleton<MemoryFault>().AddSingleton(onLeading);
        Action<HostApplicationBuilder, bool, Build> add = (build.HasNewTypes, isOnDisk) switch
        {
            _ when build.MovesAfter is not null => Add<Second.MovedLedger, Second.ILedgerCommand, Second.Client>,
            (false, false) => Add<First.Ledger, First.ILedgerCommand, First.Client>,
            (false, true) => Add<First.LedgerOnDisk, First.ILedgerCommand, First.Client>,
            (true, false) => Add<Second.Ledger, Second.ILedgerCommand, Second.Client>,
            (true, true) => Add<Second.LedgerOnDisk, Second.ILedgerCommand, Second.Client>,
        };
        if (platform is not null && add.Method.GetGenericArguments() is [var machine, .. var others])
        {
            add = add.Method.GetGenericMethodDefinition().MakeGenericMethod([OtherPlatform.Publish(machine, platform), .. others])
                .CreateDelegate<Action<HostApplicationBuilder, bool, Build>>();
        }

        add(builder, isOnDisk, build);
        builder.Services.AddSingleton(send).AddSingleton<Stalls>();
        builder.Services.AddRaftLocks().AddRaftLeaderService<Fenced>(IAppClient.Orders).AddRaftLeaderService<Fenced>(IAppClient.Catalog);
        return builder.Build();
    }

    private static void Add<TMachine, TCommand, TClient>(HostApplicationBuilder builder, bool hasJournal, Build build)
        where TMachine : class
        where TCommand : notnull
        where TClient : class, IAppClient
    {
        builder.Services.AddAkka(SystemName, akka =>
        {
            akka.WithRaft(builder.Configuration.GetSection("Raft"))
                .WithRaftStream<TMachine>(IAppClient.Orders)
                .WithRaftLease()
                .ConfigureLoggers(loggers => loggers.ClearLoggers().AddLoggerFactory());
            if (build.HasReturns)
            {
                akka.WithRaftStream<TMachine>(
                    IAppClient.Returns, options => options.Settings = "max-idempotency-bytes = 64KiB, idempotency-key-retention = 15s");
            }

            if (hasJournal)
            {
                akka.WithRaftPersistence();
            }
        });
        builder.Services.AddRaftStream<TCommand>(IAppClient.Orders).AddRaftCatalog<TMachine, TCommand>(IAppClient.Catalog);
        builder.Services.AddSingleton<IAppClient, TClient>();
        builder.Services.AddRaftReader<Publisher<TCommand>>(IAppClient.Orders, "events");
        builder.Services.AddRaftReader<Publisher<TCommand>>(IAppClient.Catalog, "events");
    }

    private sealed class Publisher<TCommand>(Action<StreamId, Booked> send) : IRaftReader<TCommand>
        where TCommand : notnull
    {
        public Task ReadAsync(AppliedCommand<TCommand> applied, LeaderContext leader, CancellationToken cancellationToken)
        {
            send(leader.Stream.Id, applied.Events.OfType<Booked>().Single());
            return Task.CompletedTask;
        }
    }

    private sealed class Fenced(Action<LeaderContext> onLeading) : ILeaderService
    {
        public Task RunAsync(LeaderContext leader, CancellationToken cancellationToken)
        {
            onLeading(leader);
            return Task.CompletedTask;
        }
    }

    private sealed class NoSignals : IHostLifetime
    {
        public Task WaitForStartAsync(CancellationToken cancellationToken) => Task.CompletedTask;

        public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;
    }
}
