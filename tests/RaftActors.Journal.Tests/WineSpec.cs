using RaftActors.Tests.Shared;
using Xunit.Abstractions;

namespace RaftActors.Journal.Tests;

[Trait("Tier", "Extended")]
[Collection(Alone.Name)]
public sealed class WineSpec(ITestOutputHelper output)
{
    private const string Mounts = "It mounts a small file system, which only Linux can.";
    private const string DirectIo = "The journal uses direct IO only on Linux.";

    private static readonly Dictionary<string, string> LeftOut = new()
    {
        ["KillSpec"] = "It starts dotnet.exe, which the runtime packs lack.",
        ["PostgreSqlSpec"] = "It starts Linux's PostgreSQL server.",
        ["SqliteSpec.A_journal_of_another_process_must_be_refused_and_free_when_that_is_killed"] = "Its other process is Linux's flock.",
        ["FullDiskSpec"] = Mounts,
        ["ReadOnlyDiskSpec"] = Mounts,
        ["SnapshotRoomSpec.A_snapshot_that_does_not_fit_must_name_the_disk_and_leave_nothing_on_it"] = Mounts,
        ["SqliteSpec.A_full_disk_must_be_named_and_the_member_go_on_when_there_is_room"] = Mounts,
        ["DirectIoSpec.Blocks_must_be_used_unless_switched_off_or_without_sync"] = DirectIo,
        ["DirectIoSpec.A_file_system_that_refuses_to_write_blocks_must_get_the_batch_the_usual_way"] = DirectIo,
        ["DirectIoSpec.A_failed_write_of_blocks_must_be_final"] = DirectIo,
        ["DirectIoSpec.A_short_write_of_blocks_must_be_final_and_leave_whole_atomic_writes_only"] = DirectIo,
        ["DirectIoSpec.A_power_cut_in_the_middle_of_a_write_must_lose_nothing_that_was_acknowledged"] = DirectIo,
    };

    [WineFact]
    public async Task The_tests_of_the_journal_must_pass_with_the_file_system_rules_of_Windows()
    {
        int passed = await WineTestRun.PassAsync(_ => true, LeftOut);

        output.WriteLine($"{passed} tests have passed.");
        Assert.InRange(passed, 140, int.MaxValue);
    }
}
