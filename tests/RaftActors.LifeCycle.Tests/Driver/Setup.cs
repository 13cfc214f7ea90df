namespace RaftActors.LifeCycle.Tests.Driver;

/// <summary>What holds for a whole life.</summary>
[Flags]
internal enum Setup
{
    None = 0,

    /// <summary>The state is in SQLite, and the service has persistent actors.</summary>
    Disk = 1,

    /// <summary>The real write-ahead log and snapshot files, in place of an Akka.Persistence plugin in memory.</summary>
    Wal = 2,

    /// <summary>See <see cref="TinySettings"/>.</summary>
    Tiny = 4,

    /// <summary>There are two tenants instead of five. The final check stops one node, and not each in turn.</summary>
    Brief = 8,

    /// <summary>The write-ahead log does not sync. This is never drawn: it shows that a loss of power is noticed.</summary>
    Unsynced = 16,

    /// <summary>The load is so light that streams fall idle.</summary>
    Idle = 32,

    /// <summary>The nodes and a <see cref="Guest"/> are an Akka.Cluster, with sharded persistent actors and a singleton.</summary>
    Sharded = 64,

    /// <summary>See <see cref="Telemetry"/>.</summary>
    Traced = 128,

    /// <summary>One more stream takes bytes instead of typed commands.</summary>
    Bytes = 256,

    /// <summary>The state in memory has neither snapshots nor a hash.</summary>
    Bare = 512,

    /// <summary>The state in memory writes its snapshots and computes its hash itself.</summary>
    Streamed = 1024,

    /// <summary>The Akka.Cluster has seed nodes, so a node that is alone may found a second one.</summary>
    Seeds = 2048,

    /// <summary>The nodes have a <see cref="BackupFolder"/>.</summary>
    Backups = 1 << 12,

    /// <summary>Each node has a backup folder of its own, instead of one that all share.</summary>
    Unshared = 1 << 13,

    /// <summary>The retention of the backups is so short that files expire within a life.</summary>
    Expiring = 1 << 14,

    /// <summary>The service also has a replicated database, which <see cref="Tellers"/> use through an ordinary context.</summary>
    EfCore = 1 << 15,

    /// <summary>One more stream has an immutable state, and gets bad commands whenever the declared stream does.</summary>
    Immutable = 1 << 16,

    /// <summary>With <see cref="EfCore"/>: the entries of the database are so small that most commits are sent in parts.</summary>
    Parts = 1 << 17,

    /// <summary>The service also has a database of <c>AddRaftDatabase</c>, and with it the start-up lock.</summary>
    OneCall = 1 << 18,

    /// <summary>No <see cref="Outbox"/> holds the log of the declared stream, so a member that lags soon needs a snapshot.</summary>
    Unheld = 1 << 19,
}
