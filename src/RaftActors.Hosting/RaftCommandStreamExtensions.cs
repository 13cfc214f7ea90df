using Akka.Actor;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;

namespace RaftActors.Hosting;

/// <summary>Access to streams whose commands declare their result types (<see cref="ICommand{TResult}"/>).</summary>
public static class RaftCommandStreamExtensions
{
    /// <summary>The stream of this name on this node.</summary>
    /// <typeparam name="TCommand">The base type of all commands.</typeparam>
    /// <param name="system">The actor system.</param>
    /// <param name="name">The name given to <c>WithRaftStream</c>.</param>
    /// <exception cref="StreamNotFoundException">No such stream runs here.</exception>
    public static RaftStream<TCommand> GetRaftStream<TCommand>(this ActorSystem system, string name)
        where TCommand : notnull => system.GetRaftStream(name).Typed<TCommand>(system);

    /// <summary>Lets constructors and endpoints ask for a <see cref="RaftStream{TCommand}"/>, also with the name as service key.</summary>
    /// <typeparam name="TCommand">The base type of all commands.</typeparam>
    /// <param name="services">The application's services.</param>
    /// <param name="name">The name given to <c>WithRaftStream</c>.</param>
    public static IServiceCollection AddRaftStream<TCommand>(this IServiceCollection services, string name)
        where TCommand : notnull
    {
        services.AddRaftStream<TCommand, object?>(name);
        services.TryAddSingleton(provider => new RaftStream<TCommand>(provider.GetRequiredService<RaftStream<TCommand, object?>>()));
        services.TryAddKeyedSingleton(
            name, (provider, _) => new RaftStream<TCommand>(provider.GetRequiredKeyedService<RaftStream<TCommand, object?>>(name)));
        return services;
    }
}
