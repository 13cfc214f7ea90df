using RaftActors.Protocol;

namespace RaftActors.Dcf;

/// <summary>
/// Entries that this node's application never received are gone (DCF: <c>DCF_EXCEPTION_MISSING_LOG</c>): the other nodes had compacted
/// their logs when this one came back. It is given nothing more, and the node does not lead, until the application has the state from
/// elsewhere and says so (<see cref="Dcf.ResumeAsync"/>).
/// </summary>
public sealed class DcfMissingLogException : RaftActorsException
{
    internal DcfMissingLogException(StreamId stream, LogIndex first, LogIndex last)
        : base($"the entries {first} to {last} of stream {stream} are missing: they were compacted before the application of this node "
            + "received them. No later entries are delivered, because its state would be wrong. "
            + "Fetch the state of a node that has it (Dcf.FetchStateAsync, or a copy of the application's own) and continue with "
            + "Dcf.ResumeAsync")
    {
        Stream = stream;
        First = first;
        Last = last;
    }

    /// <summary>The stream.</summary>
    public StreamId Stream { get; }

    /// <summary>The first entry that is missing.</summary>
    public LogIndex First { get; }

    /// <summary>The last one.</summary>
    public LogIndex Last { get; }
}
