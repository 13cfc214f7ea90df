namespace RaftActors.Internal.Client.Requests;

internal enum MachineCallKind
{
    /// <summary>Anything else, such as a change of leader, the state hash or the observer.</summary>
    Callback,
    Command,
    Query,
    Snapshot,
    Hash,

    /// <summary>Opening or closing a state on disk, and beginning or committing a batch.</summary>
    Store,
    Creation,
    Migration,

    /// <summary>No call yet: after a crash, it waits for one of another stream.</summary>
    Turn,
}
