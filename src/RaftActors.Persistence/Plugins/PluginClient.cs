using Akka.Actor;
using Akka.Configuration;
using RaftActors.Persistence.Client;

namespace RaftActors.Persistence.Plugins;

/// <summary>
/// What a journal or a snapshot store works with. A wrong setting fails its requests, not its constructor: that would stop the plugin's
/// actor, and recoveries would wait for an answer that never comes.
/// </summary>
internal sealed class PluginClient
{
    private readonly Lazy<RaftPersistence> _extension;

    public PluginClient(IActorContext context, Config config)
    {
        // Akka names a plugin's actor after its path in the configuration.
        (ExtendedActorSystem system, string path) = ((ExtendedActorSystem)context.System, context.Self.Path.Name);
        Serializer = new PayloadSerializer(system, config);
        _extension = new(() =>
        {
            Serializer.CheckDefault(path);
            return RaftPersistence.Get(system);
        });
    }

    public PayloadSerializer Serializer { get; }

    public JournalClient Journal => _extension.Value.Client;

    public UnreadableRecords Unreadable => _extension.Value.Unreadable;

    /// <inheritdoc cref="RaftPersistence.OnlyVoterStarted"/>
    public Task OnlyVoterStarted => _extension.Value.OnlyVoterStarted;
}
