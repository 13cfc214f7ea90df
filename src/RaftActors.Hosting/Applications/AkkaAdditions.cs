using Akka.Hosting;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using RaftActors.Hosting.Logs;
using RaftActors.Hosting.Starting;
using RaftActors.Internal.Members;
using static RaftActors.Hosting.Applications.Application;

namespace RaftActors.Hosting.Applications;

/// <summary>
/// Streams that calls on the application's services add to its actor system, and a node for them unless the application configures one.
/// The application may call <c>AddAkka</c> earlier, later or never.
/// </summary>
/// <remarks>
/// The last <c>AddAkka</c> wins, and Akka.Hosting has no way to extend its callback. So the additions wrap the factory of Akka's builder,
/// and wrap it again if a later call has replaced it.
/// </remarks>
internal sealed class AkkaAdditions
{
    // The name is part of every node's address, and so must never change.
    private const string SystemName = "raft";
    private const string Section = "Raft";

    private readonly List<(string Stream, Action<AkkaConfigurationBuilder, IServiceProvider> Declare)> _streams = [];
    private ServiceDescriptor? _wrapped;

    /// <summary>Adds a stream, unless the application or an earlier call has declared it.</summary>
    public static void AddStream(IServiceCollection services, string name, Action<AkkaConfigurationBuilder, IServiceProvider> declare)
    {
        (In(services) ?? AddTo(services))._streams.Add((name, declare));
        Attach(services);
    }

    public static bool Has(IServiceCollection services, string name) => In(services)?._streams.Exists(s => s.Stream == name) == true;

    /// <summary>Wraps the builder's current factory, unless that is done or there are no additions.</summary>
    public static void Attach(IServiceCollection services)
    {
        if (In(services) is { } additions
            && services.LastOrDefault(IsFor<AkkaConfigurationBuilder>) is { ImplementationFactory: { } build } last
            && last != additions._wrapped)
        {
            services[services.IndexOf(last)] = additions._wrapped = ServiceDescriptor.Singleton(
                provider => additions.Apply((AkkaConfigurationBuilder)build(provider), provider));
        }
    }

    private static AkkaAdditions? In(IServiceCollection services) =>
        services.FirstOrDefault(IsFor<AkkaAdditions>)?.ImplementationInstance as AkkaAdditions;

    private static bool StartsAkka(ServiceDescriptor service) => IsFor<IHostedService>(service)
        && service.ImplementationType is { } type && (type == typeof(AkkaStart) || type.IsAssignableTo(typeof(AkkaHostedService)));

    private static AkkaAdditions AddTo(IServiceCollection services)
    {
        AkkaAdditions additions = new();
        services.AddSingleton(additions).AddHealthChecks();
        if (!services.Any(IsFor<AkkaConfigurationBuilder>))
        {
            AddAkkaUnlessCalledLater(services);
            services.AddOptions<LoggerFilterOptions>().PostConfigure<IServiceProvider>((filters, provider) =>
            {
                if (!services.Any(StartsAkka) && provider.GetService<IHostEnvironment>()?.IsDevelopment() == true)
                {
                    DevelopmentLog.Quiet(filters);
                }
            });
        }

        // For a container that is built after a later AddAkka, and without a host whose Build could attach the additions again.
        services.TryAddSingleton(provider =>
        {
            AkkaConfigurationBuilder builder = provider.GetRequiredService<AkkaConfigurationBuilder>();
            if (DeclaredStreams.In(builder)?.Application is null)
            {
                additions.Apply(builder, provider);
            }

            return new HostedStreams.Preparation();
        });
        services.Insert(0, ServiceDescriptor.Singleton<IHostedService>(provider =>
        {
            _ = provider.GetRequiredService<HostedStreams.Preparation>();
            return services.Any(StartsAkka)
                ? new NothingToStart()
                : new AkkaStart(ActivatorUtilities.GetServiceOrCreateInstance<AkkaHostedService>(provider), provider);
        }));
        Application.Of(services)?.AllowEarlyNode(services);
        return additions;
    }

    /// <summary>A later <c>AddAkka</c> would start the actor system a second time, and register its health checks twice.</summary>
    private static void AddAkkaUnlessCalledLater(IServiceCollection services)
    {
        int count = services.Count;
        services.AddAkka(SystemName, static _ => { });
        services.Remove(services.Single(StartsAkka));
        for (int i = count; i < services.Count; i++)
        {
            if (IsFor<IPostConfigureOptions<HealthCheckServiceOptions>>(services[i]) && services[i].ImplementationFactory is { } addChecks)
            {
                services[i] = ServiceDescriptor.Transient(
                    services[i].ServiceType,
                    provider => services.Any(StartsAkka)
                        ? new PostConfigureOptions<HealthCheckServiceOptions>(name: null, action: null)
                        : addChecks(provider));
            }
        }
    }

    /// <summary>It may run several times on one builder.</summary>
    private AkkaConfigurationBuilder Apply(AkkaConfigurationBuilder builder, IServiceProvider provider)
    {
        // For a second container, WithRaft stops the node of the first.
        if (DeclaredStreams.In(builder) is not { CheckNode: not null, Application: null })
        {
            builder.WithRaft(options => options.Bind(
                provider.GetRequiredService<IConfiguration>().GetSection(Section), provider.GetRequiredService<IHostEnvironment>()));
        }

        foreach ((string stream, Action<AkkaConfigurationBuilder, IServiceProvider> declare) in _streams)
        {
            if (!DeclaredStreams.Has(builder, stream))
            {
                declare(builder, provider);
            }
        }

        return builder;
    }

    private sealed class NothingToStart : IHostedService
    {
        public Task StartAsync(CancellationToken cancellationToken) => Task.CompletedTask;

        public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;
    }
}
