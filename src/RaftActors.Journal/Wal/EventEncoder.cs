using System.Collections.Immutable;
using Akka.Actor;
using Akka.Persistence;
using Akka.Persistence.Journal;
using RaftActors.Protocol;

namespace RaftActors.Journal.Wal;

/// <summary>One write request of a persistent actor, serialized.</summary>
/// <param name="PersistenceId">Whose events they are.</param>
/// <param name="Events">The atomic writes, without those that are rejected.</param>
/// <param name="Rejections">For each atomic write, why it is rejected, or null. The list is null if none is rejected.</param>
internal sealed record EncodedWrite(string PersistenceId, List<EventToWrite[]> Events, IReadOnlyList<Exception?>? Rejections);

/// <summary>Serializes events for the log, and enforces <c>max-atomic-write-bytes</c>. Only the journal's actor calls it.</summary>
internal sealed class EventEncoder(ExtendedActorSystem system, string? defaultSerializer, int maxAtomicWriteBytes)
{
    /// <summary>
    /// Adapts and serializes the atomic writes of one request of a persistent actor. One that cannot be serialized, or is too large, is
    /// rejected, and does not affect the others.
    /// </summary>
    /// <exception cref="JournalException">The writes have different persistence ids.</exception>
    public EncodedWrite Encode(
        IEnumerable<IPersistentEnvelope> messages, Func<IPersistentRepresentation, IPersistentRepresentation> adapt)
    {
        List<EventToWrite[]> events = new(messages.TryGetNonEnumeratedCount(out int count) ? count : 0);
        string? persistenceId = null;
        List<Exception?>? rejections = null;
        int index = 0;
        foreach (IPersistentEnvelope envelope in messages)
        {
            if (envelope is not AtomicWrite write)
            {
                continue;
            }

            persistenceId ??= write.PersistenceId;
            if (!string.Equals(persistenceId, write.PersistenceId, StringComparison.Ordinal))
            {
                throw new JournalException($"One request writes for [{persistenceId}] and for [{write.PersistenceId}].");
            }

            Exception? rejection = null;
            IPersistentRepresentation[] adapted = Adapt(write, adapt);
            try
            {
                events.Add(Encode(persistenceId, adapted));
            }
            catch (Exception e)
            {
                rejection = e;
            }

            if (rejection is not null)
            {
                rejections ??= [.. Enumerable.Repeat<Exception?>(null, index)];
            }

            rejections?.Add(rejection);
            index++;
        }

        return new EncodedWrite(persistenceId ?? string.Empty, events, rejections);
    }

    /// <summary>
    /// Serializes the events of a Raft stream's write, with consecutive sequence numbers, and adds the size of their payloads to
    /// <paramref name="bytes"/>. Throws if an event cannot be serialized, or the write is too large.
    /// </summary>
    public EventToWrite[] Encode(IWriteGroup.IWrite write, ref long bytes)
    {
        EventToWrite[] writes = new EventToWrite[write.Events.Count];
        long now = DateTime.UtcNow.Ticks;
        for (int i = 0; i < writes.Length; i++)
        {
            writes[i] = Encode(write.Events[i], write.FirstSequenceNr + i, "", write.Writer, now);
        }

        bytes += CheckSize(write.PersistenceId, writes);
        return writes;
    }

    /// <summary>Passes each event of an atomic write through the journal's event adapters.</summary>
    private static IPersistentRepresentation[] Adapt(AtomicWrite write, Func<IPersistentRepresentation, IPersistentRepresentation> adapt)
    {
        IImmutableList<IPersistentRepresentation> events = (IImmutableList<IPersistentRepresentation>)write.Payload;
        IPersistentRepresentation[] adapted = new IPersistentRepresentation[events.Count];
        for (int i = 0; i < adapted.Length; i++)
        {
            adapted[i] = adapt(events[i]);
        }

        return adapted;
    }

    /// <summary>
    /// Serializes the events of one atomic write of a persistent actor. Tags are dropped, and an event without a timestamp gets the current
    /// time. Throws if an event cannot be serialized, or the write is too large.
    /// </summary>
    private EventToWrite[] Encode(string persistenceId, IPersistentRepresentation[] events)
    {
        EventToWrite[] writes = new EventToWrite[events.Length];
        for (int i = 0; i < writes.Length; i++)
        {
            IPersistentRepresentation e = events[i];
            object payload = e.Payload is Tagged tagged ? tagged.Payload : e.Payload;
            long ticks = e.Timestamp > 0 ? e.Timestamp : DateTime.UtcNow.Ticks;
            writes[i] = Encode(payload, e.SequenceNr, e.Manifest ?? "", e.WriterGuid ?? "", ticks);
        }

        CheckSize(persistenceId, writes);
        return writes;
    }

    /// <summary>Serializes one event with the Akka serializer of its type, and adds the metadata that the log stores with it.</summary>
    private EventToWrite Encode(object payload, long sequenceNr, string adapterManifest, string writer, long ticks)
    {
        Akka.Serialization.Serializer serializer = system.Serialization.FindSerializerForType(payload.GetType(), defaultSerializer);
        ReadOnlyMemory<byte> bytes = PayloadBytes.Of(system, serializer, payload);
        string manifest = Akka.Serialization.Serialization.ManifestFor(serializer, payload) ?? "";
        return new EventToWrite(sequenceNr, serializer.Identifier, manifest, adapterManifest, writer, ticks, bytes);
    }

    /// <summary>Returns the total payload bytes of an atomic write.</summary>
    /// <exception cref="JournalException">They exceed <c>max-atomic-write-bytes</c>.</exception>
    private long CheckSize(string persistenceId, EventToWrite[] writes)
    {
        long total = 0;
        foreach (ref readonly EventToWrite e in writes.AsSpan())
        {
            total += e.Payload.Length;
        }

        if (total > maxAtomicWriteBytes)
        {
            throw new JournalException(
                $"An atomic write of [{persistenceId}] has {total} bytes; max-atomic-write-bytes is {maxAtomicWriteBytes}.");
        }

        return total;
    }
}
