namespace RaftActors.TestKit.Tests.Stores;

/// <summary>What the member is doing when the fault strikes it.</summary>
public enum Operation
{
    /// <summary>It leads, and applies commands.</summary>
    Lead,

    /// <summary>It follows, and applies commands.</summary>
    Follow,

    /// <summary>It is the only member, so nobody could make up for a loss. It compacts its log while commands arrive.</summary>
    Compact,

    /// <summary>It leads, and exports and sends its state to a member that is behind.</summary>
    Send,

    /// <summary>It is behind, and receives and installs the leader's state.</summary>
    Install,

    /// <summary>An operator has it rebuilt.</summary>
    Rebuild,

    /// <summary>It starts without its store, and fetches the state.</summary>
    Refetch,

    /// <summary>It is the only member, and moves its state from memory to disk while commands arrive.</summary>
    Move,
}
