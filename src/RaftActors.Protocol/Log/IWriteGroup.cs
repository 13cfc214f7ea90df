using System.ComponentModel;

namespace RaftActors.Protocol;

/// <summary>
/// The streams of a node that have events to write. It connects the runtime and the write-ahead log, which do not reference each other,
/// and is not meant for applications. The group is a message to the journal's actor, which then takes the writes.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public interface IWriteGroup
{
    /// <summary>One atomic write. Unless <see cref="Written"/> is called, no further write of its writer follows.</summary>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public interface IWrite
    {
        /// <summary>Whose events they are.</summary>
        string PersistenceId { get; }

        /// <summary>Identifies this run of the writer, like the writer GUID of Akka.Persistence.</summary>
        string Writer { get; }

        /// <summary>The sequence number of the first event; the others follow without a gap.</summary>
        long FirstSequenceNr { get; }

        /// <summary>At least one event. Valid until the write has ended.</summary>
        IReadOnlyList<object> Events { get; }

        /// <summary>The events are durable.</summary>
        void Written();

        /// <summary>The events are not known to be durable.</summary>
        /// <param name="cause">Why not.</param>
        /// <param name="isRejected">The journal cannot store such events, and has not tried to.</param>
        void Failed(Exception cause, bool isRejected);
    }

    /// <summary>The write that has waited longest; null if none waits.</summary>
    IWrite? Take();

    /// <summary>The journal has stopped taking writes: the group is sent to it again as soon as one waits.</summary>
    void Release();
}
