using Akka.Actor;
using Akka.Hosting;
using Microsoft.Extensions.DependencyInjection;
using RaftActors.Internal.Members;

namespace RaftActors.Hosting.Applications;

/// <summary>Decides which node of this process a connection to a database belongs to.</summary>
internal static class NodeLocator
{
    /// <inheritdoc cref="HostedStreams.FindSystem"/>
    public static ActorSystem? Find(IServiceProvider? services, string name)
    {
        if (services is null)
        {
            return FindByName(name);
        }

        if (Application.Of(services) is { } application)
        {
            return application.GetSystem(services);
        }

        // These services belong to no host. They may have a node of their own, or be those of a library.
        return RunningSystemOf(services) ?? HostedStreams.SystemOf(services) ?? FindByName(name);
    }

    /// <inheritdoc cref="HostedStreams.IsDevelopmentNode"/>
    public static bool IsDevelopmentNode(IServiceProvider? services, string name)
    {
        try
        {
            Application? application = (services is null ? null : Application.Of(services)) ?? ApplicationWith(name);
            return application?.HasDevelopmentNode(services) == true;
        }
        catch (RaftConfigurationException)
        {
            // These are the incomplete settings of another kind of node.
            return false;
        }
    }

    /// <summary>Runs the callback of <c>AddAkka</c> if the container has not done so yet. Null if there is none.</summary>
    public static AkkaConfigurationBuilder? BuilderOf(IServiceProvider services)
    {
        _ = services.GetService<HostedStreams.Preparation>();
        return services.GetService<AkkaConfigurationBuilder>();
    }

    private static ActorSystem? RunningSystemOf(IServiceProvider services) =>
        BuilderOf(services) is { } builder && DeclaredStreams.In(builder)?.Application?.Node is { IsRunning: true } node
            ? node.System
            : null;

    private static ActorSystem? FindByName(string name)
    {
        Application? application = ApplicationWith(name);
        return application is { IsAlive: true } && application.GetSystem(null) is { } system && DeclaredStreams.Has(system, name)
            ? system
            : null;
    }

    private static Application? ApplicationWith(string name)
    {
        if (CurrentApplication.Find() is { } current)
        {
            return current;
        }

        // What a callback of AddAkka declares is unknown until it has run, so such an application comes last.
        Application? unbuilt = CurrentApplication.Unbuilt;
        return unbuilt?.WillAdd(name) == true ? unbuilt : OnlyOneWith(name, hasAlternative: unbuilt is not null) ?? unbuilt;
    }

    private static Application? OnlyOneWith(string name, bool hasAlternative)
    {
        List<Application> candidates = [.. Application.All.Where(static application => application is { HasBegun: true, IsAlive: true })];
        if (candidates.Count > 1 || hasAlternative)
        {
            candidates.RemoveAll(application => !application.MayHave(name));
        }

        return candidates.Count <= 1 ? candidates.FirstOrDefault() : throw new InvalidOperationException(
            $"{candidates.Count} hosts in this process have a database \"{name}\", and nothing tells which one is meant. Get the context "
            + "from the services of its host, or pass those to UseApplicationServiceProvider or to the constructor of RaftDataSource.");
    }
}
