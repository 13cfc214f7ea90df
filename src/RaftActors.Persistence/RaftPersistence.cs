using Akka.Actor;
using Akka.Configuration;
using Akka.Event;
using RaftActors.Configuration;
using RaftActors.Persistence.Client;
using RaftActors.Persistence.Plugins;

namespace RaftActors.Persistence;

/// <summary>
/// The replicated journal of an actor system. With Akka.Hosting, call <c>WithRaftPersistence</c>. With HOCON alone, list
/// <see cref="RaftPersistenceExtension"/> in <c>akka.extensions</c>.
/// </summary>
public sealed class RaftPersistence : IExtension
{
    /// <summary>The path of the journal, for <c>akka.persistence.journal.plugin</c> or an actor's <c>JournalPluginId</c>.</summary>
    public const string JournalPluginId = "akka.persistence.journal.raft";

    /// <summary>The path of the snapshot store.</summary>
    public const string SnapshotStorePluginId = "akka.persistence.snapshot-store.raft";

    internal const string DefaultJournalKey = "akka.persistence.journal.plugin";
    internal const string DefaultSnapshotStoreKey = "akka.persistence.snapshot-store.plugin";

    private static readonly Config Defaults =
        ConfigurationFactory.FromResource("RaftActors.Persistence.reference.conf", typeof(RaftPersistence).Assembly);

    internal RaftPersistence(ExtendedActorSystem system)
    {
        system.Settings.InjectTopLevelFallback(Defaults);
        _ = ShardingJournal.Of(system);
        PersistenceSettings settings = PersistenceSettings.Read(system.Settings.Config);
        VoterRole role = VoterRole.Of(system, settings);
        (bool isVoter, IReadOnlyList<string> voters) = role;
        try
        {
            Client = new JournalClient(system, new() { Stream = settings.StreamId, Members = voters, Timeout = settings.Timeout });
        }
        catch (ArgumentException e)
        {
            throw new RaftConfigurationException(
                PersistenceSettings.VotersKey,
                string.Join(", ", voters),
                "each must be host:port or akka.tcp://system@host:port",
                e);
        }

        Unreadable = new UnreadableRecords(voters, settings.Stream, Logging.GetLogger(system, typeof(RaftPersistence)));
        Readiness = new JournalReadiness(system, Client, settings.StreamId, role);
        Started = isVoter ? StartMemberAsync(system, RaftStreams.Get(system), settings) : Task.CompletedTask;
        OnlyVoterStarted = voters.Count == 1 ? Started : Task.CompletedTask;
    }

    internal JournalClient Client { get; }

    internal UnreadableRecords Unreadable { get; }

    internal JournalReadiness Readiness { get; }

    /// <summary>Completes when this node's member, if it has one, has recovered its log.</summary>
    internal Task Started { get; }

    /// <summary>Recoveries fail with this: if the only voter cannot start, waiting for another would hide the reason.</summary>
    internal Task OnlyVoterStarted { get; }

    /// <summary>The settings with their defaults. The extension and <c>WithRaftPersistence</c> add them already.</summary>
    public static Config DefaultConfig() => Defaults;

    internal static RaftPersistence Get(ActorSystem system) => system.WithExtension<RaftPersistence, RaftPersistenceExtension>();

    internal static bool IsOwnPlugin(Config config, string? path) =>
        !string.IsNullOrEmpty(path)
        && config.GetString($"{path}.class", null)?.StartsWith("RaftActors.Persistence.Plugins.", StringComparison.Ordinal) == true;

    private static async Task StartMemberAsync(ExtendedActorSystem system, RaftStreams streams, PersistenceSettings settings)
    {
        RaftSettings node = streams.Settings;
        if (node.Streams.Any(configured => configured.Id == settings.StreamId))
        {
            return;
        }

        try
        {
            await HostedStart.WaitAsync(system).ConfigureAwait(false);
            await streams.StartStreamAsync(new StreamDefinition
            {
                Id = settings.StreamId,
                Name = settings.Stream,
                NodeId = node.NodeId,
                Members = [.. node.Nodes.Select(static n => new Member(n.Key, MemberKind.Voter, n.Value))],
                Join = node.Join,
                StopsLast = true,
                StateMachine = TypedStreams.StateMachineOf(system, static () => new JournalStateMachine()),
            }).ConfigureAwait(false);
        }
        catch (RaftActorsException e)
        {
            LogLines.StartFailed(Logging.GetLogger(system, typeof(RaftPersistence)), e, settings.Stream);
            throw;
        }
    }
}
