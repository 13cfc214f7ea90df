using Akka.Actor;
using Akka.DependencyInjection;
using Akka.Hosting;
using Akka.Hosting.Logging;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using RaftActors.Hosting.Catalog;
using RaftActors.Internal.Members;
using RaftActors.Transport;

namespace RaftActors.Hosting.Applications;

/// <summary>One actor system of an <see cref="Application"/>. As an extension, it exists whoever has created the system.</summary>
internal sealed class ApplicationNode : IExtension
{
    private volatile bool _isHosted;

    private ApplicationNode(ActorSystem system, AkkaConfigurationBuilder builder, IHostApplicationLifetime? lifetime)
    {
        System = system;
        Builder = builder;
        Lifetime = lifetime;
    }

    public ActorSystem System { get; }

    /// <summary>It has the result of the callback of <c>AddAkka</c>, and can create the next actor system.</summary>
    public AkkaConfigurationBuilder Builder { get; }

    /// <summary>That of the container which has created the system. Each container of an application has its own.</summary>
    public IHostApplicationLifetime? Lifetime { get; }

    /// <summary>A host has started the system's actors, or has been told to stop.</summary>
    public bool IsHosted => _isHosted || Lifetime?.ApplicationStopping.IsCancellationRequested == true;

    public bool IsRunning => !System.WhenTerminated.IsCompleted;

    public static ApplicationNode Of(ActorSystem system) => system.WithExtension<ApplicationNode, Provider>();

    public static void AddTo(AkkaConfigurationBuilder builder) =>
        builder.WithExtension<Provider>().WithActors(static (system, _) => Of(system).OnHosted());

    private void OnHosted()
    {
        _isHosted = true;

        // For a host whose Build RaftActors has not seen.
        if (Lifetime is not null)
        {
            DeclaredStreams.In(Builder)?.Application?.Follow(Lifetime);
        }
    }

    public sealed class Provider : ExtensionIdProvider<ApplicationNode>
    {
        public override ApplicationNode CreateExtension(ExtendedActorSystem system)
        {
            DeclaredStreams declared = system.Settings.Setup.Get<DeclaredStreams>().Value;
            IServiceProvider services = ((ServiceProviderDependencyResolver)DependencyResolver.For(system).Resolver).ServiceProvider;

            // The socket and the container's log serve only this system. The next one binds the same port, and gets its own log.
            ILoggerFactory? log = services.GetService<ILoggerFactory>();
            declared.Builder.Setups.RemoveWhere(
                setup => setup is ListenerSetup || (setup is LoggerFactorySetup logging && logging.LoggerFactory == log));

            foreach (DeclaredCatalog catalog in services.GetServices<DeclaredCatalog>())
            {
                system.Settings.Setup.Get<AbsentStreams>().Value.Declare(catalog.Key);
            }

            ApplicationNode node = new(system, declared.Builder, services.GetService<IHostApplicationLifetime>());
            declared.Application ??= Application.Of(services) ?? Application.WithoutHost(declared.Builder);
            declared.Application.Node = node;
            return node;
        }
    }
}
