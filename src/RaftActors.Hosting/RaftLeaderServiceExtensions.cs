using Akka.Actor;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using RaftActors.Hosting.Catalog;
using RaftActors.Hosting.Leaders;

namespace RaftActors.Hosting;

/// <summary>Services that run only on the leader of a stream.</summary>
public static class RaftLeaderServiceExtensions
{
    /// <summary>Runs a service while this node leads a stream. Each run gets a new instance and its own service scope.</summary>
    /// <typeparam name="TService">The service. The container supplies its constructor's arguments.</typeparam>
    /// <param name="services">The application's services.</param>
    /// <param name="name">The stream's name; or a catalog's, to run one instance for each of its streams that this node leads.</param>
    public static IServiceCollection AddRaftLeaderService<TService>(this IServiceCollection services, string name)
        where TService : class, ILeaderService
    {
        ArgumentNullException.ThrowIfNull(services);
        ArgumentException.ThrowIfNullOrWhiteSpace(name);

        // Registering it twice must not run it twice.
        (Type Service, string Name) key = (typeof(TService), name);
        return services.Any(s => key.Equals(s.ServiceKey))
            ? services
            : services
                .AddKeyedScoped<ILeaderService, TService>(key)
                .AddSingleton<IHostedService>(provider => new LeaderServiceHost(
                    provider.GetRequiredService<ActorSystem>(),
                    provider.GetRequiredService<IServiceScopeFactory>(),
                    key,
                    (provider as IKeyedServiceProvider)?.GetKeyedService<CatalogHost>(key.Item2)?.Link));
    }
}
