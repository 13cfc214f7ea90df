namespace RaftActors.Protocol;

/// <summary>
/// The queue of a node's streams that have journal events to write, so that one sync can cover all of them. It connects the runtime and the
/// write-ahead log, which do not reference each other, and is not meant for applications. The group is sent as a message to the journal's
/// actor, which then takes the writes.
/// </summary>
internal interface IWriteGroup
{
    /// <summary>One atomic write. Unless <see cref="Written"/> is called, no further write of its writer follows.</summary>
    public interface IWrite
    {
        /// <summary>The persistence ID under which the events are stored.</summary>
        string PersistenceId { get; }

        /// <summary>Identifies this run of the writer, like the writer GUID of Akka.Persistence.</summary>
        string Writer { get; }

        /// <summary>The sequence number of the first event; the others follow without a gap.</summary>
        long FirstSequenceNr { get; }

        /// <summary>The events to store; at least one. The list is valid only until the write has succeeded or failed.</summary>
        IReadOnlyList<object> Events { get; }

        /// <summary>Called by the journal when the events are durable.</summary>
        void Written();

        /// <summary>Called by the journal when the write has failed, so that the events are not known to be durable.</summary>
        /// <param name="cause">The failure.</param>
        /// <param name="isRejected">True if the journal cannot store such events, and has not tried to.</param>
        void Failed(Exception cause, bool isRejected);
    }

    /// <summary>Dequeues the write that has waited longest; null if none waits.</summary>
    IWrite? Take();

    /// <summary>Called by the journal when it stops taking writes. The group is sent to it again as soon as a write waits.</summary>
    void Release();
}
