using Akka.Actor;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Options;
using RaftActors.Features.Commands;
using RaftActors.Hosting.Catalog;
using RaftActors.Hosting.Leaders;

namespace RaftActors.Hosting;

/// <summary>Services that run on one member of a stream at a time: on its leader, or on another member if the leader lacks them.</summary>
public static class RaftLeaderServiceExtensions
{
    /// <summary>Runs a service on one member of a stream at a time. Each run gets a new instance and its own service scope.</summary>
    /// <typeparam name="TService">The service. The container supplies its constructor's arguments.</typeparam>
    /// <param name="services">The application's services.</param>
    /// <param name="name">The stream's name; or a catalog's, to run one instance for each of its streams.</param>
    public static IServiceCollection AddRaftLeaderService<TService>(this IServiceCollection services, string name)
        where TService : class, ILeaderService
    {
        ArgumentNullException.ThrowIfNull(services);
        ArgumentException.ThrowIfNullOrWhiteSpace(name);

        // Registering it twice must not run it twice.
        LeaderServiceKey key = new(typeof(TService), name);
        return services.Any(s => key.Equals(s.ServiceKey)) ? services : services.AddKeyedScoped<ILeaderService, TService>(key).AddHost(key);
    }

    /// <summary>
    /// In place of <c>AddHostedService</c>: runs a <see cref="BackgroundService"/> or another hosted service on one node at a time:
    /// the one that leads a database or stream, or another if that one does not register it. When the leader changes, it is stopped, and
    /// then started again. The writes of a run that was replaced without having ended are refused. After an exception it is started again,
    /// with backoff. It does not run in a restored copy.
    /// </summary>
    /// <typeparam name="TService">The service. Each run gets a new instance, unless the class is registered as a singleton too.</typeparam>
    /// <param name="services">The application's services.</param>
    /// <param name="name">The name of the database or stream.</param>
    public static IServiceCollection AddRaftHostedService<TService>(this IServiceCollection services, string name)
        where TService : class, IHostedService
    {
        ArgumentNullException.ThrowIfNull(services);
        ArgumentException.ThrowIfNullOrWhiteSpace(name);

        // A library's own method may have registered it.
        if (services.FirstOrDefault(s => s.ServiceType == typeof(IHostedService) && s.ImplementationType == typeof(TService)) is { } plain)
        {
            services.Remove(plain);
        }

        LeaderServiceKey key = new(typeof(TService), name);
        return services.Any(s => key.Equals(s.ServiceKey))
            ? services
            : services.AddKeyedSingleton<ILeaderService, HostedServiceRunner<TService>>(key).AddHost(key);
    }

    /// <summary>
    /// Gives a handler every command that takes effect, with its events: on one node, in order, and at least once. The stream stores the
    /// reader's position and keeps its log for it. A new reader starts with the oldest command that all members still have.
    /// </summary>
    /// <typeparam name="THandler">An <see cref="IRaftReader{TCommand}"/>. The container creates one, in a scope, for each call.</typeparam>
    /// <param name="services">The application's services.</param>
    /// <param name="name">The stream's name; or a catalog's, to read each of its streams.</param>
    /// <param name="reader">The name under which the position is stored: 1 to 256 bytes in UTF-8. Another name is a new reader.</param>
    /// <exception cref="ArgumentException">The handler is no reader, or the name is not allowed or is taken by another handler.</exception>
    public static IServiceCollection AddRaftReader<THandler>(this IServiceCollection services, string name, string reader)
        where THandler : class
    {
        ArgumentNullException.ThrowIfNull(services);
        ArgumentException.ThrowIfNullOrWhiteSpace(name);
        CommandEnvelope.CheckKey(reader, "A reader's name", nameof(reader));
        Type[] contracts =
            [.. typeof(THandler).GetInterfaces().Where(i => i.IsGenericType && i.GetGenericTypeDefinition() == typeof(IRaftReader<>))];
        if (contracts is not [Type contract])
        {
            throw new ArgumentException($"{typeof(THandler).Name} must implement IRaftReader<TCommand> once.", nameof(reader));
        }

        LeaderServiceKey key = new(typeof(THandler), name, reader);
        if (services.Select(s => s.ServiceKey).OfType<LeaderServiceKey>().FirstOrDefault(k => k with { Service = key.Service } == key)
            is { } known)
        {
            return known == key
                ? services
                : throw new ArgumentException($"Reader '{reader}' of '{name}' is already handled by {known.Service.Name}.", nameof(reader));
        }

        Type loop = typeof(DurableReader<>).MakeGenericType(contract.GenericTypeArguments);
        return services.AddKeyedScoped(contract, key, typeof(THandler)).AddKeyedScoped(typeof(ILeaderService), key, loop).AddHost(key);
    }

    private static IServiceCollection AddHost(this IServiceCollection services, LeaderServiceKey key) =>
        services.AddSingleton(key).AddSingleton<IHostedService>(provider => new LeaderServiceHost(
            provider.GetRequiredService<ActorSystem>(),
            provider.GetRequiredService<IServiceScopeFactory>(),
            provider.GetService<IOptions<HostOptions>>()?.Value ?? new HostOptions(),
            key,
            (provider as IKeyedServiceProvider)?.GetKeyedService<CatalogHost>(key.Name)?.Link));
}
