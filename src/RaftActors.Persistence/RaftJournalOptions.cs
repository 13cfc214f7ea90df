using Akka.Configuration;
using Akka.Persistence.Hosting;

namespace RaftActors.Persistence;

/// <summary>
/// The replicated journal where Akka.Hosting takes options, as in <c>WithJournal</c> and <c>ShardOptions</c>. Plugins with
/// different identifiers have their own settings, but share the stream. Also call <c>WithRaftPersistence</c>, which starts the voter.
/// </summary>
/// <param name="isDefaultPlugin">Whether it becomes the default journal.</param>
/// <param name="identifier">The last part of the plugin's path.</param>
public sealed class RaftJournalOptions(bool isDefaultPlugin = true, string identifier = "raft") : JournalOptions(isDefaultPlugin)
{
    /// <inheritdoc/>
    public override string Identifier { get; set; } = identifier;

    /// <inheritdoc/>
    protected override Config InternalDefaultConfig => RaftPersistence.DefaultConfig().GetConfig(RaftPersistence.JournalPluginId);
}
