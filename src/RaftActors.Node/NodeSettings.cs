using Akka.Configuration;
using RaftActors.Configuration;
using RaftActors.Journal;

namespace RaftActors.Node;

/// <summary>The configuration file of a node, read and looked through before anything starts.</summary>
internal static class NodeSettings
{
    /// <summary>Reads a file; the settings of the write-ahead log and of the SQL journal are known too.</summary>
    /// <exception cref="HoconFileException">The file cannot be read or is not HOCON.</exception>
    public static Task<Config> LoadAsync(string path, CancellationToken cancellationToken)
    {
        Config plugins = RaftJournal.DefaultConfig().WithFallback(Akka.Persistence.Sql.SqlPersistence.DefaultConfiguration);
        return HoconFile.LoadAsync(path, plugins, cancellationToken);
    }

    /// <summary>The section <c>raft-actors</c>.</summary>
    /// <exception cref="RaftConfigurationException">A setting is unknown or impossible, or there is nothing to run.</exception>
    public static RaftSettings Check(Config config)
    {
        RaftSettings settings = new(config);
        if (settings.Streams.IsEmpty)
        {
            throw new RaftConfigurationException(
                "raft-actors.streams",
                null,
                "names no stream, so this node would have nothing to do. The file needs a section "
                + "raft-actors { node-id = 1, nodes { 1 = \"host:port\" }, streams = [ { id = 1, state-machine = \"Type, Assembly\" } ] }");
        }

        RemotingCheck.Check(config);
        if (config.GetString("akka.actor.provider", "") is not "local")
        {
            RemotingCheck.CheckOwnAddress(config, settings);
        }

        return settings;
    }
}
