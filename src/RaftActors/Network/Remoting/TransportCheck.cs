using Akka.Actor;
using Akka.Configuration;
using Akka.Event;
using Akka.Remote;
using Akka.Remote.Transport.DotNetty;
using RaftActors.Internal.Configuration;
using RaftActors.Internal.Diagnostics;
using RaftActors.Internal.Diagnostics.LogLines;
using RaftActors.Internal.Network.Adapter;

namespace RaftActors.Internal.Network.Remoting;

/// <summary>Checks the transport of a running actor system that is about to host members, and logs its warnings.</summary>
[LogCategory("RaftActors.Configuration")]
internal static class TransportCheck
{
    /// <exception cref="RaftConfigurationException">A TLS setting is wrong, or rights are configured and cannot be enforced.</exception>
    public static void Run(ExtendedActorSystem system, RemoteSettings remoting)
    {
        Config config = system.Settings.Config;
        string section = TlsCheck.SectionOf(config);
        NetworkLogLines log = new(Logging.GetLogger(system, typeof(TransportCheck)));
        if (TransportAdapter.Of(system) is null)
        {
            TlsCheck.Check(config);
            TlsCheck.Require(!config.HasPath($"{section}.ssl.rights"), $"{section}.applied-adapters", $"list {AdapterProvider.Name}");
            if (remoting.UsePassiveConnections && remoting.Adapters.ContainsKey(AdapterProvider.Name))
            {
                log.AdapterMissing(section);
            }
        }

        foreach ((string key, string meant, _) in NearMisses.Find(config, section))
        {
            log.NearMiss(key, meant);
        }

        DotNettySslSetup? setup = system.Settings.Setup.Get<DotNettySslSetup>() is { HasValue: true } given ? given.Value : null;
        if (TlsCheck.WhyUnsafe(config, setup) is { } problem)
        {
            TlsCheck.RequirePermission(config, problem);
            log.Unsafe(problem);
        }
    }
}
