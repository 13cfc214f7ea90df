using Akka.Configuration;
using Akka.Persistence.Hosting;

namespace RaftActors.Persistence;

/// <summary>
/// The replicated snapshot store where Akka.Hosting takes options, as in <c>WithSnapshot</c> and <c>ShardOptions</c>. Plugins with
/// different identifiers have their own settings, but share the stream. Also call <c>WithRaftPersistence</c>, which starts the voter.
/// </summary>
/// <param name="isDefaultPlugin">Whether it becomes the default snapshot store.</param>
/// <param name="identifier">The last part of the plugin's path.</param>
public sealed class RaftSnapshotOptions(bool isDefaultPlugin = true, string identifier = "raft") : SnapshotOptions(isDefaultPlugin)
{
    /// <inheritdoc/>
    public override string Identifier { get; set; } = identifier;

    /// <inheritdoc/>
    protected override Config InternalDefaultConfig => RaftPersistence.DefaultConfig().GetConfig(RaftPersistence.SnapshotStorePluginId);
}
