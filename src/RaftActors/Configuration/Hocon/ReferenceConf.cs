using Akka.Configuration;

namespace RaftActors.Internal.Configuration.Hocon;

/// <summary>The embedded reference.conf, which has every key of RaftActors with its default.</summary>
internal static class ReferenceConf
{
    public const string Root = "raft-actors";

    public static Config Load() => ConfigurationFactory.FromResource("RaftActors.reference.conf", typeof(ReferenceConf).Assembly);
}
