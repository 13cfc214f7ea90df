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

    private static readonly Type[] OfFiles =
    [
        typeof(HeldFilesSpec), typeof(StoreRecoverySpec), typeof(PlainFileSpec), typeof(QueryViewSpec), typeof(StoreBackupSpec),
        typeof(StoreBootstrapSpec), typeof(StoreCatalogSpec), typeof(StoreMemberSpec), typeof(StoreRepairSpec),
    ];

    private static readonly Dictionary<string, string> LeftOut = new()
    {
        ["FailureSpec.Full_disk_must_be_recognised_and_leave_what_was_committed"] = Mounts,
        ["FailureSpec.Checkpoint_must_not_take_the_last_disk_space"] = Mounts,
        ["StoreBackupSpec.Tool_must_show_a_long_copy_on_another_node_and_restore_it_from_appsettings"] =
            "It starts dotnet.exe, which the runtime packs lack.",
    };

    [WineFact]
    public async Task The_tests_of_stores_must_pass_with_the_file_system_rules_of_Windows()
    {
        int passed = await WineTestRun.PassAsync(type => type.Namespace == typeof(TestStore).Namespace || OfFiles.Contains(type), LeftOut);

        output.WriteLine($"{passed} tests have passed.");
        Assert.InRange(passed, 100, int.MaxValue);
    }
}
