using System.Collections.Immutable;
using Akka.Actor;
using Akka.Persistence;
using Akka.Persistence.Journal;
using RaftActors.Protocol;

namespace RaftActors.Journal.Wal;

/// <summary>One request of a persistent actor, as bytes.</summary>
/// <param name="PersistenceId">Whose events they are.</param>
/// <param name="Events">The atomic writes, without those that are rejected.</param>
/// <param name="Rejections">One for each atomic write, null where it is not rejected; null when none is.</param>
internal sealed record EncodedWrite(string PersistenceId, List<EventToWrite[]> Events, IReadOnlyList<Exception?>? Rejections);

/// <summary>Turns events into bytes. Belongs to one actor.</summary>
internal sealed class EventEncoder(ExtendedActorSystem system, string? defaultSerializer, int maxAtomicWriteBytes)
{

    /// <summary>What cannot be serialized cannot be stored: that atomic write is rejected, the others are not concerned.</summary>
    /// <exception cref="JournalException">They are not of one persistence id.</exception>
    public EncodedWrite Encode(IEnumerable<IPersistentEnvelope> messages, Func<IPersistentRepresentation, IPersistentRepresentation> adapt)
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
            IImmutableList<IPersistentRepresentation> payload = (IImmutableList<IPersistentRepresentation>)write.Payload;
            IPersistentRepresentation[] adapted = new IPersistentRepresentation[payload.Count];
            for (int i = 0; i < adapted.Length; i++)
            {
                adapted[i] = adapt(payload[i]);
            }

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

    /// <summary>Encodes a stream's write like that of a persistent actor, and adds its size to <paramref name="bytes"/>.</summary>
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

    private EventToWrite Encode(object payload, long sequenceNr, string adapterManifest, string writer, long ticks)
    {
        Akka.Serialization.Serializer serializer = system.Serialization.FindSerializerForType(payload.GetType(), defaultSerializer);
        ReadOnlyMemory<byte> bytes = PayloadBytes.Of(system, serializer, payload);
        string manifest = Akka.Serialization.Serialization.ManifestFor(serializer, payload) ?? "";
        return new EventToWrite(sequenceNr, serializer.Identifier, manifest, adapterManifest, writer, ticks, bytes);
    }

    private long CheckSize(string persistenceId, EventToWrite[] writes)
    {
        long total = 0;
        foreach (ref readonly EventToWrite e in writes.AsSpan())
        {
            total += e.Payload.Length;
        }

        return total <= maxAtomicWriteBytes
            ? total
            : throw new JournalException($"An atomic write of [{persistenceId}] has {total} bytes; max-atomic-write-bytes is {maxAtomicWriteBytes}.");
    }
}
