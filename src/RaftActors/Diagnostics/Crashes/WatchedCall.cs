namespace RaftActors.Internal.Diagnostics.Crashes;

/// <summary>The calls to a state machine that a restart repeats, and that could therefore kill the process at every start.</summary>
/// <remarks>The order is that of the marks in a <see cref="CrashRecord"/>.</remarks>
internal enum WatchedCall
{
    /// <summary>Applying an entry that this build has never applied on this member.</summary>
    Command,

    /// <summary>Applying an entry that this build has applied here before.</summary>
    Replay,

    /// <summary>Trying an entry for the preview of a skip.</summary>
    Trial,
    Migration,
    Hash,

    /// <summary>Capturing the state for a snapshot, in turn with the commands.</summary>
    Save,

    /// <summary>Encoding and writing that snapshot, beside the commands.</summary>
    Write,
    Load,
}
