using Akka.Actor;
using Akka.Hosting;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using RaftActors.Hosting.Applications;
using RaftActors.Internal.Members;

namespace RaftActors.Hosting.Testing;

/// <summary>Ties a <see cref="TestNode"/> to its host: the start waits until the node is ready, and the stop deletes its data.</summary>
internal sealed class TestNodeService(TestNode node, ActorSystem system) : IHostedLifecycleService
{
    // A stream that is still not ready then is left to the test, whose first call fails with the reason.
    private static readonly TimeSpan MaxWait = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(5);

    public static void AddTo(IServiceCollection services)
    {
        if (services.Any(s => s.ServiceType == typeof(TestNode)))
        {
            return;
        }

        if (Application.Of(services) is { Node: not null })
        {
            throw new InvalidOperationException(
                "Start-up code has started the application's real node through Services.BuildServiceProvider(), before AddRaftTestNode "
                + "was called. Move that code after Build, or let the application itself call AddRaftTestNode before it when under test.");
        }

        services.AddSingleton(new TestNode()).AddSingleton<TestNodeOwner>();
        AkkaAdditions.Attach(services);
        AddNode(services);
        TestHostScope.AddTo(services);
    }

    public Task StartingAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StartAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public async Task StartedAsync(CancellationToken cancellationToken)
    {
        RaftStreams streams = RaftStreams.Get(system);
        long start = TimeProvider.System.GetTimestamp();
        while (TimeProvider.System.GetElapsedTime(start) < MaxWait
            && (await IsStartingAsync(streams, cancellationToken).ConfigureAwait(false)
                || !await StartCondition.IsMetAsync(system, cancellationToken).ConfigureAwait(false)))
        {
            await Task.Delay(Interval, TimeProvider.System, cancellationToken).ConfigureAwait(false);
        }
    }

    public Task StoppingAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    /// <summary>The container disposes the node too, but <c>WebApplicationFactory</c> does not always wait for that.</summary>
    public Task StoppedAsync(CancellationToken cancellationToken)
    {
        if (system.WhenTerminated.IsCompleted)
        {
            node.Dispose();
        }

        return Task.CompletedTask;
    }

    private static void AddNode(IServiceCollection services)
    {
        if (services.LastOrDefault(s => s.ServiceType == typeof(AkkaConfigurationBuilder)) is { ImplementationFactory: { } application })
        {
            services.AddSingleton(provider => NodeOf(provider).Configure(() => (AkkaConfigurationBuilder)application(provider)));
            services.AddHostedService(Create);
            return;
        }

        // AddAkka comes later, as in Akka.Hosting.TestKit. The first hosted service asks for its builder, unless a database does.
        services.AddSingleton(provider =>
        {
            NodeOf(provider).Configure(() => provider.GetService<AkkaConfigurationBuilder>()
                ?? throw new InvalidOperationException("AddRaftTestNode needs an actor system: call AddAkka."));
            return new HostedStreams.Preparation();
        });
        services.Insert(0, ServiceDescriptor.Singleton<IHostedService>(provider =>
        {
            _ = provider.GetRequiredService<HostedStreams.Preparation>();
            return Create(provider);
        }));
    }

    private static TestNode NodeOf(IServiceProvider provider) => provider.GetRequiredService<TestNodeOwner>().Node;

    private static TestNodeService Create(IServiceProvider provider) =>
        provider.GetRequiredService<ActorSystem>() is var system && TestNode.IsIn(system)
            ? new TestNodeService(NodeOf(provider), system)
            : throw new InvalidOperationException(
                "The actor system was created before AddRaftTestNode could change it. Call AddRaftTestNode after AddAkka.");

    private static async Task<bool> IsStartingAsync(RaftStreams streams, CancellationToken cancellationToken)
    {
        IReadOnlyList<StreamStatus> all = await streams.ProbeAsync(cancellationToken).ConfigureAwait(false);
        return all.Any(s => !s.IsReady
                && s.Health is StreamHealth.Starting or StreamHealth.NoLeader or StreamHealth.CatchingUp or StreamHealth.Healthy)
            || streams.Settings.Streams.Select(configured => configured.Id).Except(all.Select(s => s.Stream)).Any()
            || streams.Environment.Catalogs.All.Any(catalog => catalog.WhyNotReady() is not null);
    }
}
