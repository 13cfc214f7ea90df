using Akka.Actor;
using Akka.Configuration;
using Akka.Event;
using Akka.Hosting;
using RaftActors.Hosting.Starting;
using RaftActors.Hosting.Testing;
using RaftActors.Internal.Configuration;
using RaftActors.Internal.Network.Remoting;
using RaftActors.Remoting;

namespace RaftActors.Hosting;

/// <summary>Adds what <see cref="RaftNodeOptions"/> say to an actor system's builder.</summary>
internal static class NodeSetup
{
    /// <summary>A node that can run streams.</summary>
    /// <exception cref="RaftConfigurationException">An option is missing or invalid.</exception>
    public static AkkaConfigurationBuilder Add(AkkaConfigurationBuilder builder, RaftNodeOptions options)
    {
        // A second container runs the callback of AddAkka again, on the builder that the first has configured.
        if (DeclaredStreams.In(builder)?.Application is { } application)
        {
            application.StopEarlyNode();
            return builder;
        }

        if (TestNode.Current is null)
        {
            options.Secret ??= SharedSecret.OfEnvironment();
            NodeDefaults.AdoptRemoting(options, builder.Configuration.GetOrElse(Config.Empty));
            CopyNode.Detect(builder, options);
            Require(options, string.IsNullOrEmpty(options.Address), "is only for a node of WithRaftCluster that has no NodeId");
            EphemeralPort.Bind(builder, options);
        }

        builder.AddHocon(TestNode.Current?.Replace(builder, options) ?? options.ToConfig(), HoconAddMode.Append).WithRaftHealthChecks();
        DeclaredStreams declared = DeclaredStreams.Of(builder);
        declared.IsDevelopmentNode = options.IsDevelopmentNode;
        Action<ActorSystem> check = declared.CheckNode = system =>
        {
            NodeDefaults.HideFromGit(options);
            NodeConfiguration.CheckAddress((ExtendedActorSystem)system);
            NodeConfiguration.CheckSecretIsUsed(system);
            NodeConfiguration.CheckPlugins(system.Settings.Config);
        };
        builder.WithActors((system, _) => AkkaStart.RunStepAsync(() => check(system)));
        return FilterLog(builder, options).WithActors((system, _) =>
        {
            NodeDefaults.Report(system, options);
            if (!options.IsDevelopmentNode)
            {
                WatchedDataFolder.Report(system);
            }
        });
    }

    /// <summary>Only the remoting of a node at <see cref="RaftNodeOptions.Address"/>.</summary>
    /// <exception cref="RaftConfigurationException">An option is missing or invalid.</exception>
    public static AkkaConfigurationBuilder AddWithoutData(AkkaConfigurationBuilder builder, RaftNodeOptions options)
    {
        (string host, int port) = RaftNodeOptions.Split(nameof(options.Address), options.Address!);
        Require(options, !host.Contains('@', StringComparison.Ordinal), "must be host:port");
        Require(options, host is not ("0.0.0.0" or "::"), "must be where the others reach this node. Set ListenOn for the interface");
        Require(options, options.Nodes.Count > 0, "needs the voters in Nodes");
        Require(
            options,
            !options.Nodes.Values.Any(voter => $"@{voter}".EndsWith($"@{options.Address}", StringComparison.OrdinalIgnoreCase)),
            "is that of a voter in Nodes. A voter has a NodeId instead");
        options.Secret ??= SharedSecret.OfEnvironment();
        Config remoting = options.WithRemoting(ConfigurationFactory.ParseString(options.Listener(host, port)));
        return FilterLog(builder, options).AddHocon(remoting, HoconAddMode.Append);
    }

    /// <summary>
    /// Adds the filter for Akka.Remote's lines about peers, unless the application has filters of its own: a system has only one setup
    /// for them. The filter learns the other nodes now, because they may connect before any stream of this node has started.
    /// </summary>
    private static AkkaConfigurationBuilder FilterLog(AkkaConfigurationBuilder builder, RaftNodeOptions options)
    {
        if (builder.Setups.OfType<LogFilterSetup>().FirstOrDefault() is not { } setup)
        {
            setup = new LogFilterSetup([new PeerLogFilter()]);
            builder.AddSetup(setup);
        }

        PeerLogFilter? filter = PeerLogFilter.Of(setup);
        foreach ((string id, string address) in options.Nodes)
        {
            if (id != options.Id && PeerAddress.IsValid(address))
            {
                filter?.Add(PeerAddress.Resolve(address, Address.AllSystems));
            }
        }

        return builder;
    }

    private static void Require(RaftNodeOptions options, bool holds, string allowed)
    {
        if (!holds)
        {
            throw new RaftConfigurationException(nameof(options.Address), options.Address, allowed);
        }
    }
}
