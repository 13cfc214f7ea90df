namespace RaftActors.Features.Machines;

/// <summary>The command that the state machine is applying. It cannot be asked with a message, since that call may never return.</summary>
internal interface IRunningCommand
{
    /// <summary>The entry's bytes if the current call is applying it, and otherwise null.</summary>
    ReadOnlyMemory<byte>? Find(LogIndex entry);

    /// <summary>
    /// Like <see cref="Find"/>, and gives up that call in the same atomic step. If it returns, its result is neither acknowledged nor
    /// stored. Nothing more is applied until the member restarts.
    /// </summary>
    ReadOnlyMemory<byte>? Abandon(LogIndex entry);
}
