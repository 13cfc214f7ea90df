using RaftActors.Sqlite.Tests.Engine;
using RaftActors.Sqlite.Tests.Members;
using RaftActors.Sqlite.Tests.Plain;
using RaftActors.Sqlite.Tests.Queries;
using RaftActors.Sqlite.Tests.Services;
using RaftActors.Tests.Shared;
using Xunit.Abstractions;

namespace RaftActors.Sqlite.Tests.Runtimes;

[Trait("Tier", "Extended")]
[Collection(Alone.Name)]
public sealed class WineSpec(ITestOutputHelper output)
{
    private const string Mounts = "It mounts a small file system, which only Linux can.";
    private const string Tool = "It starts the tool with dotnet.exe, which the runtime packs lack.";

    private static readonly Type[] OfFiles =
    [
        typeof(HeldFilesSpec), typeof(StoreRecoverySpec), typeof(PlainFileSpec), typeof(QueryViewSpec), typeof(StoreBackupSpec),
        typeof(StoreBootstrapSpec), typeof(StoreCatalogSpec), typeof(StoreMemberSpec), typeof(StoreRepairSpec), typeof(DigestSpec),
        typeof(DurabilitySpec), typeof(ExportSpec), typeof(FailureSpec), typeof(TemporaryFilesSpec), typeof(VacuumSpec),
    ];

    private static readonly Dictionary<string, string> LeftOut = new()
    {
        ["FailureSpec.Full_disk_must_be_recognised_and_leave_what_was_committed"] = Mounts,
        ["FailureSpec.Checkpoint_must_not_take_the_last_disk_space"] = Mounts,
        ["StoreBackupSpec.Tool_must_show_a_long_copy_on_another_node_and_restore_it_from_appsettings"] = Tool,
        ["StoreCatalogSpec.Tenants_must_move_to_a_successor_and_take_their_folders_with_them"] = Tool,
        ["StoreRepairSpec.Diverged_member_must_be_found_and_rebuilt_although_the_copy_outlasts_the_tool"] = Tool,
        ["StoreRepairSpec.Skip_of_all_must_keep_nothing_of_its_trial"] = Tool,
    };

    [WineFact]
    public async Task The_tests_of_stores_must_pass_with_the_file_system_rules_of_Windows()
    {
        int passed = await WineTestRun.PassAsync(OfFiles.Contains, LeftOut);

        output.WriteLine($"{passed} tests have passed.");
        Assert.InRange(passed, 105, int.MaxValue);
    }
}
