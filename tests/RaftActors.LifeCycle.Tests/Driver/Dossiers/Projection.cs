using Akka;
using Akka.Persistence.Query;
using Akka.Streams;
using Akka.Streams.Dsl;
using RaftActors.Persistence;
using static RaftActors.LifeCycle.Tests.Model.ViolationException;

namespace RaftActors.LifeCycle.Tests.Driver.Dossiers;

/// <summary>A live query of a <see cref="Dossier"/>. It runs through all faults, for as long as its node does.</summary>
internal sealed class Projection : IDisposable
{
    private readonly Cluster _cluster;
    private readonly Dossier _dossier;
    private readonly NodeProcess _process;
    private readonly string? _tag;
    private readonly Queue<EventEnvelope> _delivered = new();
    private readonly UniqueKillSwitch _switch;
    private readonly Task _ended;
    private long _reached;

    public Projection(Cluster cluster, Dossier dossier)
    {
        (_cluster, _dossier) = (cluster, dossier);
        _process = NodeProcess.Of(cluster.AnyNode());
        if (_process.Machine.IsFrozen)
        {
            throw new RaftActorsException($"Akka.Streams could not start the query while {_process.Node} is frozen.");
        }

        RaftReadJournal journal = _process.RunningSystem.ReadJournalFor<RaftReadJournal>(RaftReadJournal.Identifier);
        _tag = cluster.OneOf(null, cluster.OneOf(dossier.Tags));
        Source<EventEnvelope, NotUsed> source =
            _tag is null ? journal.EventsByPersistenceId(dossier.Id, 0, long.MaxValue) : journal.EventsByTag(_tag);
        if (_tag is null && dossier.Events.FindLast(e => e.Offset is not null) is { } seen)
        {
            source = journal.AllEvents(Offset.Sequence(seen.Offset!.Value)).Where(envelope => envelope.PersistenceId == dossier.Id);
            _reached = seen.SequenceNr;
        }

        (_switch, _ended) = source.ViaMaterialized(KillSwitches.Single<EventEnvelope>(), Keep.Right)
            .ToMaterialized(Sink.ForEach<EventEnvelope>(_delivered.Enqueue), Keep.Both)
            .Run(_process.System.Materializer());
    }

    /// <summary>Its node has stopped or left, or it has met an event that the operator has yet to repair.</summary>
    public bool HasEnded => _process.IsEnding || !_cluster.Nodes.Contains(_process.Node)
        || _ended.Exception?.ToString().Contains("cannot be read", StringComparison.Ordinal) == true;

    /// <summary>The first event that it has yet to deliver, as of the last <see cref="Check"/>.</summary>
    public Dossier.Event? Next =>
        HasEnded ? null : _dossier.Present.FirstOrDefault(e => e.SequenceNr > _reached && (_tag is null || e.Tags.Contains(_tag)));

    /// <summary>While no write is under way: it has delivered each event once and in order, and has skipped only deleted ones.</summary>
    public void Check()
    {
        ThrowUnless(!_ended.IsCompleted || HasEnded, "a live query ends", () => $"{this}: {_ended.Exception?.InnerException}");
        while (!HasEnded && _delivered.TryDequeue(out EventEnvelope? envelope))
        {
            Dossier.Event? stored = _dossier.Events.Find(e => e.SequenceNr == envelope.SequenceNr);
            bool isNext = stored is not null && stored.SequenceNr > _reached && !(Next?.SequenceNr < stored.SequenceNr)
                && (_tag is null || stored.Tags.Contains(_tag));
            ThrowUnless(isNext, "a query has wrong events", () => $"{this} delivers {envelope.SequenceNr} after {_reached}");
            QueryWork.CheckEnvelope(_dossier, envelope, stored!);
            _reached = envelope.SequenceNr;
        }
    }

    public void Dispose() => _switch.Shutdown();

    public override string ToString() => $"the live query of {_tag ?? _dossier.Id} on {_process.Node}";
}
