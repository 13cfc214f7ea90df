namespace RaftActors.Internal.Members.FsmCaller.Typed;

/// <summary>The part of applying a command in which an exception was thrown.</summary>
internal enum ApplyStage
{
    /// <summary>The runtime's own work, for which the command is not to blame.</summary>
    None,
    Decoding,

    /// <summary>The handler was running, so a state in memory may be half changed.</summary>
    Handling,

    /// <summary>The handler was running, and a <see cref="FieldUndo"/> has taken its changes back.</summary>
    Undone,
}
