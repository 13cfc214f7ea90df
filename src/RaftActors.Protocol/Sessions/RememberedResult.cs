using System.ComponentModel;

namespace RaftActors.Protocol;

/// <summary>A command of a session that was applied, and its result.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class RememberedResult
{
    internal RememberedResult(ClientSession session, ulong serial, EntryId id)
    {
        Session = session;
        Serial = serial;
        Id = id;
    }

    /// <summary>The command's number within its session.</summary>
    public ulong Serial { get; }

    /// <summary>The entry that was applied.</summary>
    public EntryId Id { get; }

    /// <summary>What the state machine replied; empty when nothing, or when that is forgotten.</summary>
    public ReadOnlyMemory<byte> Result { get; internal set; }

    /// <summary>True when it was applied but its reply was too large to be kept.</summary>
    public bool IsForgotten { get; internal set; }

    internal ClientSession Session { get; }

    /// <summary>It is among the results of its session.</summary>
    internal bool IsRemembered { get; set; }
}
