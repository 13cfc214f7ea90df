namespace RaftActors;

/// <summary>
/// A typed state machine that keeps its state in a store of its own, which may be larger than memory. A start opens that store and applies
/// only the entries that it lacks. The package RaftActors.Sqlite has a ready implementation; this interface is for other engines.
/// </summary>
/// <remarks>Its <c>StateMachineVersion</c> must be at least 1. <c>OnVersionRaised</c> sets up the store before the first command.</remarks>
public interface IStateOnDisk
{
    /// <summary>
    /// Opens the store in a folder, or creates an empty one there. The state machine reads and changes only that store from now on. It is
    /// called again, after the store was disposed, when the member replaces its state.
    /// </summary>
    /// <param name="directory">An existing folder that belongs to the store alone.</param>
    /// <exception cref="InvalidDataException">The store is damaged. The member then fetches the state from the leader.</exception>
    IStateStore OpenStore(string directory);
}
