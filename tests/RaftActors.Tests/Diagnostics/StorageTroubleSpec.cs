using System.Data.Common;
using RaftActors.Internal.Diagnostics;
using RaftActors.Internal.Members.Snapshots;

namespace RaftActors.Tests.Diagnostics;

/// <summary>File systems, SQLite and PostgreSQL each have their own words for the same trouble.</summary>
[Trait("Tier", "Quick")]
public sealed class StorageTroubleSpec
{
    public static TheoryData<Exception, string> Troubles => new()
    {
        { new IOException("No space left on device", 28), "the disk is full: No space left on device" },
        { new IOException("Disk quota exceeded", 122), "the disk is full: Disk quota exceeded" },
        {
            new SqliteError("SQLite Error 13: 'database or disk is full'.", 13),
            "the disk is full: SQLite Error 13: 'database or disk is full'."
        },
        { new Refusal("53100: could not extend file", "53100"), "the disk is full: 53100: could not extend file" },
        { new IOException("Read-only file system", 30), "the disk is read-only: Read-only file system" },
        {
            new SqliteError("SQLite Error 8: 'attempt to write a readonly database'.", 8),
            "the disk is read-only: SQLite Error 8: 'attempt to write a readonly database'."
        },
        {
            new SqliteError("SQLite Error 5: 'database is locked'.", 5),
            "another program holds the database's lock: SQLite Error 5: 'database is locked'."
        },
        { new SqliteError("in other words", 13), "the disk is full: in other words" },
        { new SqliteError("no such table: database or disk is full", 1), "no such table: database or disk is full" },
        { new InvalidOperationException("something else"), "something else" },
    };

    public static TheoryData<Exception?, bool> FailedReads => new()
    {
        { new IOException("Input/output error", 5), true },
        { new UnauthorizedAccessException(), true },
        { new Refusal("57P03: the database system is starting up", "57P03"), true },
        { new TimeoutException(), true },
        { new Akka.Actor.AskTimeoutException("no answer"), true },
        { new Akka.Pattern.OpenCircuitException(), true },
        { new TaskCanceledException(), true },
        { new InsufficientMemoryException(), true },
        { new AggregateException(new IOException("Too many open files", 24)), true },
        { new InvalidDataException("its checksum is wrong"), false },
        { new System.Runtime.Serialization.SerializationException(), false },

        // The store has answered, and the snapshot is missing or has a wrong checksum.
        { null, false },
    };

    [Theory]
    [MemberData(nameof(FailedReads))]
    public void Snapshot_must_count_as_damaged_only_if_no_later_read_can_succeed(Exception? cause, bool mayBeTransient) =>
        Assert.Equal(mayBeTransient, StorageTrouble.MayBeTransient(new SnapshotUnusableException("block 1 cannot be used", cause)));

    [Theory]
    [MemberData(nameof(Troubles))]
    public void What_is_wrong_with_the_disk_must_be_said_first(Exception cause, string said)
    {
        Assert.Equal(said, StorageTrouble.Say(cause));
        Assert.Equal(said.StartsWith("the disk is full", StringComparison.Ordinal), StorageTrouble.IsFull(new InvalidOperationException("the journal failed", new AggregateException(cause))));
    }

    private sealed class SqliteError(string message, int code) : DbException(message)
    {
        public int SqliteExtendedErrorCode => code;
    }

    private sealed class Refusal(string message, string? state) : DbException(message)
    {
        public override string? SqlState => state;
    }
}
