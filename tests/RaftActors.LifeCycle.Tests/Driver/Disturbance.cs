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

    /// <summary>A node's connections break, and the packets on their way to it are lost.</summary>
    Reset = 1 << 12,

    /// <summary>A node restarts in order.</summary>
    Stop = 1 << 13,

    /// <summary>A node is killed, and dies again while it starts.</summary>
    CrashTwice = 1 << 14,
    DiskError = 1 << 15,
    NoSpace = 1 << 16,

    /// <summary>One command hangs, or kills every process that applies it.</summary>
    FatalCommand = 1 << 17,

    /// <summary>Somebody else deploys a new build.</summary>
    Rollout = 1 << 18,

    /// <summary>The faults strike again and again, in a <see cref="Driver.Storm"/>.</summary>
    Storm = 1 << 19,

    /// <summary>A crash, partition, cut or freeze lasts for longer than the timeouts of locks and of Akka.Cluster.</summary>
    Outage = 1 << 20,

    /// <summary>The state machines of one node throw when they write a snapshot.</summary>
    SaveError = 1 << 21,

    /// <summary>The SQLite stores of one node find the disk full, or their files damaged.</summary>
    StoreError = 1 << 22,

    /// <summary>The backup folder of one node or of all is gone, hangs, or fails its syncs.</summary>
    FolderFault = 1 << 23,

    /// <summary>A few kinds of messages and continuations are held back; see <see cref="NarrowWindows"/>.</summary>
    Delays = 1 << 24,

    /// <summary>See <see cref="Doubts"/>.</summary>
    Doubt = 1 << 25,

    /// <summary>Some of the frames for one node are lost, repeated or overtaken, as the contract of a transport allows.</summary>
    LateFrames = 1 << 26,
}
