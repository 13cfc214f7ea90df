namespace RaftActors.LifeCycle.Tests.Application;

/// <summary>A build that lacks a kind sends a plain command instead.</summary>
internal enum CommandKind
{
    Plain,
    Remind,
    NewType,
    NewProperty,

    /// <summary>Its result has 2 kB.</summary>
    MediumResult,

    /// <summary>Its result is larger than a frame.</summary>
    LargeResult,

    /// <summary>It is itself larger than a frame.</summary>
    LargeCommand,

    /// <summary>It has 2 kB that no other command has. A state on disk keeps them until the next command with a larger result.</summary>
    Secret,

    /// <summary>Its handler rejects it.</summary>
    Rejected,

    /// <summary>Sets timers whose exception counts as the member's own trouble, so all members stop.</summary>
    PlantBugs,

    /// <summary>Changes the state, emits an event, sets a timer, and then throws.</summary>
    Fail,

    /// <summary>Like <see cref="Fail"/>, but a state on disk runs a statement that never ends.</summary>
    EndlessSql,

    /// <summary>Succeeds, and sets timers that do as <see cref="Fail"/> does.</summary>
    FailingTimers,

    /// <summary>Makes the changes of <see cref="Fail"/>, and never returns.</summary>
    Hang,

    /// <summary>Makes the changes of <see cref="Fail"/>, and kills the process.</summary>
    Crash,
}
