using System.Collections.Immutable;
using Akka.DependencyInjection;
using Akka.Persistence;
using Akka.Persistence.Journal;

namespace RaftActors.Hosting.Tests.Health;

/// <summary>An in-memory journal that fails as the node's <see cref="Faults"/> say.</summary>
public sealed class FaultyJournal : MemoryJournal
{
    public const string Hocon = """
        raft-actors.journal.plugin = faulty-journal
        faulty-journal {
          class = "RaftActors.Hosting.Tests.Health.FaultyJournal, RaftActors.Hosting.Tests"
          circuit-breaker { max-failures = 1000, call-timeout = 5m }
        }

        """;

    private readonly Faults _faults = DependencyResolver.For(Context.System).Resolver.GetService<Faults>();

    public override Task<long> ReadHighestSequenceNrAsync(string persistenceId, long fromSequenceNr, CancellationToken cancellationToken) =>
        _faults.JournalRead is { } fault
            ? Task.FromException<long>(fault)
            : base.ReadHighestSequenceNrAsync(persistenceId, fromSequenceNr, cancellationToken);

    protected override async Task<IImmutableList<Exception>> WriteMessagesAsync(
        IEnumerable<AtomicWrite> messages, CancellationToken cancellationToken)
    {
        await _faults.Disk;
        return _faults.JournalWrite is { } fault ? throw fault : await base.WriteMessagesAsync(messages, cancellationToken);
    }
}
