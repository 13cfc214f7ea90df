namespace RaftActors.LifeCycle.Tests.Application;

/// <summary>How a <see cref="Book"/> is stored.</summary>
internal enum StateKind
{
    /// <summary>With <see cref="ISnapshotOf{TState}"/>.</summary>
    Saved,

    /// <summary>Only in the log.</summary>
    Bare,

    /// <summary>With <see cref="IStreamedSnapshots"/>.</summary>
    Streamed,
    OnDisk,
}
