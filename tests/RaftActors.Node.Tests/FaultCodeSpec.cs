using RaftActors.Internal.Diagnostics;
using RaftActors.Journal;
using RaftActors.Protocol;
using Xunit;

namespace RaftActors.Node.Tests;

/// <summary>The fault codes in a status.</summary>
public sealed class FaultCodeSpec
{
    private const string Sample = """
        {"stream_id":7,"node_id":1,"health":"failed","faults":["other","lost-data","awaits-healing","fenced","old-disk","awaits-entries",
        "behind-backups","contradicts-leader","no-snapshot","damaged-log","awaits-restore","had-data","other-import-file",
        "state-machine-failed"],"stopped_at":812,"held_migration":"to version 2"}
        """;

    [Fact]
    public void Codes_must_be_read_and_written_as_released()
    {
        MemberReport report = MemberReport.TryRead(Sample)!;
        Faults all = Enum.GetValues<Faults>().Where(fault => report.Has(fault)).Aggregate((some, fault) => some | fault);

        Assert.Equal(report.Faults, FaultCodes.Write(all, StreamHealth.Failed));
        Assert.Equal((812, "to version 2"), (report.StoppedAt, report.HeldMigration));
    }

    [Fact]
    public void Exceptions_that_prove_a_bad_disk_must_have_their_codes()
    {
        Exception[] causes =
        [
            new MemberFencedException(default, new NodeId(1)),
            new CommittedEntryDisputedException(""),
            new NoUsableSnapshotException(""),
            new JournalCorruptException("raft-1-3", 7, "it has a wrong checksum"),
            new IOException("", new JournalDamagedException("file", 0, "")),
            new IOException("The journal is damaged"),
        ];

        Assert.Equal(
            [Faults.Fenced, Faults.ContradictsLeader, Faults.NoSnapshot, Faults.DamagedLog, Faults.DamagedLog, Faults.None],
            causes.Select(FaultCodes.Of));
    }
}
