namespace RaftActors.LifeCycle.Tests.Driver;

/// <summary>What else happens while a procedure runs.</summary>
[Flags]
internal enum Disturbance
{
    None = 0,
    Crash = 1,
    Partition = 2,
    KillTool = 4,
    Churn = 8,
    BadCommands = 16,
    SlowDisk = 32,
    SlowLink = 64,
    Freeze = 128,
    HungDisk = 256,

    /// <summary>One link fails, in one direction or in both.</summary>
    Cut = 512,
    ClockJump = 1024,

    /// <summary>One node or all of them lose power during a write.</summary>
    PowerLoss = 2048,
}
