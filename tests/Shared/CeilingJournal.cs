using System.Collections.Immutable;
using Akka.Actor;
using Akka.Persistence;
using Akka.Persistence.Journal;
using Akka.Serialization;

namespace RaftActors.Tests.Shared;

/// <summary>Serializes each event and answers. No journal can be faster for actors whose events are tagged.</summary>
internal sealed class CeilingJournal : AsyncWriteJournal
{
    public const string PluginId = "akka.persistence.journal.ceiling";

    public static readonly string Plugin = $$"""
        {{PluginId}} {
          class = "{{typeof(CeilingJournal).AssemblyQualifiedName}}"
          plugin-dispatcher = akka.actor.default-dispatcher
        }
        """;

    /// <summary>Makes it the default journal.</summary>
    public static readonly string Hocon = $"""
        {Plugin}
        akka.persistence.journal.plugin = {PluginId}
        akka.persistence.snapshot-store.plugin = akka.persistence.no-snapshot-store
        """;

    private readonly Serialization _serialization = Context.System.Serialization;

    public override Task<long> ReadHighestSequenceNrAsync(string persistenceId, long fromSequenceNr, CancellationToken cancellationToken) =>
        Task.FromResult(0L);

    public override Task ReplayMessagesAsync(
        IActorContext context,
        string persistenceId,
        long fromSequenceNr,
        long toSequenceNr,
        long max,
        Action<IPersistentRepresentation> recoveryCallback) => Task.CompletedTask;

    protected override Task<IImmutableList<Exception>> WriteMessagesAsync(
        IEnumerable<AtomicWrite> messages, CancellationToken cancellationToken)
    {
        foreach (AtomicWrite write in messages)
        {
            foreach (IPersistentRepresentation persistent in (IImmutableList<IPersistentRepresentation>)write.Payload)
            {
                _serialization.Serialize(((Tagged)persistent.Payload).Payload);
            }
        }

        return Task.FromResult<IImmutableList<Exception>>(null!);
    }

    protected override Task DeleteMessagesToAsync(string persistenceId, long toSequenceNr, CancellationToken cancellationToken) =>
        Task.CompletedTask;
}
