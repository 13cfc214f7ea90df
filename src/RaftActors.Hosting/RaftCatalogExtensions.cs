using Akka.Actor;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using RaftActors.Hosting.Catalog;
using RaftActors.Hosting.Starting;
using RaftActors.Internal.Members;

namespace RaftActors.Hosting;

/// <summary>Streams that the application creates and deletes while it runs.</summary>
public static class RaftCatalogExtensions
{
    /// <summary>
    /// Adds a catalog of streams to a node of <c>WithRaft</c>. Constructors and endpoints can then ask for
    /// <see cref="RaftCatalog{TCommand}"/>, also with the name as service key. Call it on every node.
    /// </summary>
    /// <typeparam name="TStateMachine">
    /// The typed state machine of each stream. The container creates it, and creates one more at the start to check it.
    /// </typeparam>
    /// <typeparam name="TCommand">The base type of all commands.</typeparam>
    /// <param name="services">The application's services.</param>
    /// <param name="name">The catalog's name, which no declared stream may have. It cannot be changed later.</param>
    /// <param name="configure">Changes the defaults.</param>
    /// <exception cref="RaftConfigurationException">An option is invalid, or the name is taken.</exception>
    public static IServiceCollection AddRaftCatalog<TStateMachine, TCommand>(
        this IServiceCollection services, string name, Action<RaftCatalogOptions>? configure = null)
        where TStateMachine : class
        where TCommand : notnull
    {
        ArgumentNullException.ThrowIfNull(services);
        ArgumentException.ThrowIfNullOrWhiteSpace(name);
        RaftCatalogOptions options = new();
        configure?.Invoke(options);
        options.Check(name);
        if (services.Any(s => s.ServiceType == typeof(CatalogHost) && name.Equals(s.ServiceKey)))
        {
            throw new RaftConfigurationException("name of catalog", name, "must be unique, but was added twice");
        }

        AkkaStart.AddTo(services);
        services.AddKeyedSingleton(name, (provider, _) => new CatalogHost(
            provider,
            new CatalogLink(provider.GetRequiredService<ActorSystem>(), name, options),
            typeof(TStateMachine),
            typeof(TCommand)));
        services.AddSingleton<IHostedService>(HostOf).AddSingleton(new DeclaredCatalog(CatalogKey.Of(name, options.FirstIdOf(name))));
        services.AddHealthChecks().Add(new HealthCheckRegistration($"raft-catalog-{name}", HostOf, null, ["raft", "ready"]));
        services.AddKeyedSingleton(name, (provider, _) => new RaftCatalog<TCommand>(HostOf(provider)));
        string[] names =
            [.. services.Where(s => s.ServiceType == typeof(RaftCatalog<TCommand>)).Select(s => s.ServiceKey).OfType<string>()];
        return services.AddSingleton(provider => names.Length == 1
            ? provider.GetRequiredKeyedService<RaftCatalog<TCommand>>(name)
            : throw new InvalidOperationException(
                $"RaftCatalog<{typeof(TCommand).Name}> is registered for the catalogs {string.Join(", ", names)}. "
                + $"Say which one is meant, for instance with [FromKeyedServices(\"{name}\")]."));

        CatalogHost HostOf(IServiceProvider provider) => provider.GetRequiredKeyedService<CatalogHost>(name);
    }
}
