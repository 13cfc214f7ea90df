namespace RaftActors.Persistence.Format;

internal enum OutcomeKind
{
    Done = 0,

    /// <summary>The command has deleted as much as one step may. Repeat the operation.</summary>
    Unfinished = 1,

    /// <summary>Another incarnation of the actor has written since this one recovered.</summary>
    StaleWriter = 2,

    /// <summary>The writer continues after events that a restore has lost.</summary>
    LostHistory = 3,

    /// <summary>A blob is incomplete or has expired.</summary>
    BlobMissing = 4,

    /// <summary>An import has begun and not ended.</summary>
    Importing = 5,

    /// <summary>The operation contradicts itself, exceeds a limit, or is part of an import that is not under way or cannot begin.</summary>
    Invalid = 6,
}
