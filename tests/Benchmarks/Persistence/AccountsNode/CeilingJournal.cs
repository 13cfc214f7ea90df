using System.Collections.Immutable;
using Akka.Actor;
using Akka.Persistence;
using Akka.Persistence.Journal;
using Akka.Serialization;

namespace Accounts;

/// <summary>Serializes each event and answers. No journal can be faster for these actors.</summary>
internal sealed class CeilingJournal : AsyncWriteJournal
{
    public const string Hocon = """
        akka.persistence.journal {
          plugin = akka.persistence.journal.ceiling
          ceiling.class = "Accounts.CeilingJournal, AccountsNode"
          ceiling.plugin-dispatcher = akka.actor.default-dispatcher
        }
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
