using RaftActors.LifeCycle.Tests.Driver;
using RaftActors.Tests.Shared;

namespace RaftActors.LifeCycle.Tests;

public sealed class LifeCycleSpec(LifeProcess lives) : IClassFixture<LifeProcess>
{
    // These take about seven minutes of one core.
    private const int DrawnSeeds = 50;

    public static TheoryData<int> Seeds => [.. Enumerable.Range(1, DrawnSeeds)];

    [Theory]
    [MemberData(nameof(Seeds))]
    public Task A_drawn_life_passes(int seed) => lives.RunAsync($"{seed}");

    [Fact]
    public Task Until_a_deployment_is_finalized_the_previous_build_can_take_over() => lives.RunAsync(
        "1 3 automatic 100000 DeployTypesOnly:0 RollBack:0",
        "2 3 automatic 100000 DeployTypesOnly:1 Snapshot RollBack:0",
        "3 3 automatic 100000 DeployBrokenBuild",
        "23 1 automatic 100000 disk DeployBrokenBuild",
        "4 4 automatic 100000 DeployLogicOnly:2 RollBack:0",
        "5 4 manual 25 Deploy:3+Churn Snapshot Backup RollBack:0 FinishDeployment Restore:0");

    [Fact]
    [Trait("Tier", "Extended")]
    public Task An_ordinary_deployment_needs_no_special_knowledge() => lives.RunAsync(
        "29 4 automatic 100000 DeployOtherResults:1 DeployOtherResults:0",
        "28 4 automatic 25 AddStream FillKeys BlockFinalization FinishDeployment DeleteTenant Restore:0");

    [Fact]
    public Task A_migration_that_fails_or_is_slow_leaves_the_service_up() =>
        lives.RunAsync("33 3 automatic 25 FailMigration SlowMigration");

    [Fact]
    [Trait("Tier", "Extended")]
    public Task A_migration_that_fails_or_is_slow_on_disk_leaves_the_service_up() =>
        lives.RunAsync("34 4 automatic 25 disk FailMigration SlowMigration FinishDeployment");

    [Fact]
    public Task A_backup_from_any_node_restores_the_whole_cluster_on_any_nodes() => lives.RunAsync(
        "6 4 automatic 100000 Backup:0 Restore:1",
        "7 3 automatic 100000 Restore:1",
        "8 3 automatic 25 Backup+Churn Backup+Churn Backup+Churn Backup+Churn Restore:3");

    [Fact]
    public Task Terms_tokens_and_positions_never_repeat() => lives.RunAsync(
        "9 3 automatic 100000 Backup Restart:64 Restart:64 Restart:64 Restore:4 Restore:4",
        "10 3 automatic 100000 Recover");

    [Fact]
    [Trait("Tier", "Extended")]
    public Task Readers_and_operators_get_through_changes_of_nodes() => lives.RunAsync(
        "11 3 automatic 25 Wait ReaderLeaves Wait Replace:0 Rebuild Restore:0 ReaderReturns",
        "12 5 automatic 100000 LoseTwoNodes:0",
        "13 3 automatic 100000 Skip:0 Skip:1",
        "14 3 automatic 25 MoveNode:0+Churn MoveNode:1+Churn MoveNode:2+Churn MoveNode:0+Churn",
        "15 1 automatic 25 Add Add LoseDisk:60");

    [Fact]
    public Task A_state_on_disk_gets_through_deployments_repairs_and_the_loss_of_its_stores() => lives.RunAsync(
        "16 4 manual 25 disk Deploy:3+Churn CorrectSql:1 RepairJournal:2 Backup RollBack:0 FinishDeployment Skip:0 Replace:0 "
        + "Rebuild Restore:4 CorrectSql:0 LoseStores:0 LoseStores:5+Crash LoseStores:10 LoseStores:15+Churn");

    [Theory]
    [Trait("Tier", "Extended")]
    [InlineData("61 4 automatic 25 disk HealDisk:0+Churn Deploy:1 HealDisk:1+Crash FinishDeployment Restore:0 HealDisk:2+Partition")]
    [InlineData("62 3 automatic 100000 ReaderLeaves HealDisk:0 Replace:1 HealDisk:2+BadCommands ReaderReturns Recover HealDisk:0")]
    [InlineData("63 1 manual 25 Add Add HealDisk:0 MoveNode:1 HealDisk:1 HealDisk:2+SlowLink")]
    public Task An_empty_disk_heals_at_any_point_of_a_life(string plan) => lives.RunAsync(plan);

    [Fact]
    public Task A_purge_costs_no_write_and_no_reader_a_command() => lives.RunAsync("52 3 automatic 100000 Purge+Churn");

    [Fact]
    [Trait("Tier", "Extended")]
    public Task A_purge_on_disk_gets_through_a_replacement_a_crash_and_a_restore() =>
        lives.RunAsync("52 4 automatic 100000 disk Purge+Churn Replace:0 Purge+Crash Restore:0");

    [Fact]
    public Task A_state_in_memory_moves_to_disk_with_its_tenants_and_readers() =>
        lives.RunAsync("45 3 automatic 25 ReaderLeaves DeployMove:2+Crash ReaderReturns LoseStores:0");

    [Theory]
    [Trait("Tier", "Extended")]
    [InlineData("41 4 automatic 25 DeployMove:1 RollBack:0 ReaderLeaves DeployMove:3+Crash ReaderReturns LoseStores:0")]
    [InlineData("42 4 manual 25 Backup DeployMove:2+Churn Snapshot Replace:0 FinishDeployment+Crash Restore:0 DeployMove:2")]
    [InlineData("43 3 automatic 100000 Deploy:2 DeployMove:2+BadCommands LoseStores:1 LoseDisk Rebuild Deploy:2 Backup Restore:4")]
    [InlineData("44 5 automatic 25 ReaderLeaves DeployMove:4+Partition Drain LoseStores:2 ReaderReturns Throw:1")]
    public Task A_move_to_disk_gets_through_restores_repairs_and_later_deployments(string plan) => lives.RunAsync(plan);

    [Fact]
    public Task Persistent_actors_and_their_projection_get_through_restores_and_a_forced_recovery() => lives.RunAsync(
        "18 3 automatic 25 disk Backup Restart:62+Partition Restore:0 Restore:4 Recover");

    [Fact]
    public Task A_mistake_costs_only_its_own_request_and_health_tells_the_truth() => lives.RunAsync(
        "19 4 automatic 100000 Throw:60 SlowQuery:1 EndlessQuery:0 HungApply:1 HungTenants ReaderStops Restore+BadCommands",
        "20 3 automatic 25 disk Throw:1 FullDisk:60");

    [Fact]
    public Task A_deadly_command_and_a_wrong_replay_stop_only_their_stream() =>
        lives.RunAsync("53 4 automatic 100000 DeadlyCommand:1 WrongReplay:0");

    [Theory]
    [Trait("Tier", "Extended")]
    [InlineData("Throw:0 Throw:1 Throw:60 Throw:63 CrashOnThrow:8 CrashOnThrow:13 CrashOnThrow:66 CrashOnThrow:75")]
    [InlineData("Deploy:1+BadCommands RollBack:1+BadCommands Replace:60+BadCommands Backup+BadCommands Restore+BadCommands")]
    [InlineData("SlowQuery:0 SlowQuery:1 SlowQuery:2 SlowQuery:3 EndlessQuery:0 EndlessQuery:1 EndlessQuery:2 EndlessQuery:3")]
    [InlineData("HungApply:0 HungApply:3 HungApply:61 HungApply:62 HungTenants Replace Restore")]
    [InlineData("DeadlyCommand:0 WrongReplay:1 Deploy:1 DeadlyCommand:63 WrongReplay:60 RollBack:0 Replace Restore DeadlyCommand:1")]
    [InlineData("Skip:1+Crash Skip:1+Crash Skip:1+Crash Skip:0+Crash")]
    [InlineData("FullDisk:0 FullDisk:1 FullDisk:3 FullDisk:60 FullDisk:63 ReaderStops")]
    public Task Every_variant_of_a_mistake_is_contained_in_memory_and_on_disk(string steps) =>
        lives.RunAsync($"21 4 automatic 100000 {steps}", $"22 4 automatic 25 disk {steps}");

    [Fact]
    public Task Sharded_actors_return_after_all_nodes_were_separated_and_after_one_has_died() =>
        lives.RunAsync("71 3 manual 25 brief idle sharded LoseShards:4 LoseShards:0");

    // Not every seed reaches these cases. The node that is caught in one downs itself.
    [Theory]
    [InlineData("LoseShards:110")]
    [InlineData("LoseShards:102")]
    public async Task A_cluster_recovers_from_a_node_that_is_a_member_twice_or_whose_join_is_forgotten(string step)
    {
        LifeReport report = new("");
        for (int seed = 5; seed < 25 && !report.Text.Contains(" 1 downed", StringComparison.Ordinal); seed++)
        {
            report = await lives.ReportOnAsync($"{seed} 3 automatic 0 brief idle sharded {step}");
            report.MustHavePassed();
        }

        Assert.Contains(" 1 downed", report.Text, StringComparison.Ordinal);
    }

    [Fact]
    [Trait("Tier", "Extended")]
    public Task Callers_on_healthy_nodes_do_not_notice_a_failed_node() => lives.RunAsync(
        "24 4 automatic 100000 KillNode:0 FreezeNode:1 HungDisk:61 SlowDisk:0 SlowLink:1",
        "25 4 automatic 100000 KillNode:1 HungDisk:0 SlowDisk:60");

    [Theory]
    [Trait("Tier", "Extended")]
    [InlineData("KillNode:0 KillNode:1 KillNode:2 KillNode:3 FreezeNode:0 FreezeNode:1 FreezeNode:2 FreezeNode:3")]
    [InlineData("HungDisk:0 HungDisk:1 HungDisk:2 HungDisk:3 HungDisk:60 HungDisk:61")]
    [InlineData("SlowDisk:0 SlowDisk:1 SlowDisk:2 SlowDisk:3 SlowDisk:60 SlowDisk:61")]
    [InlineData("SlowLink:0 SlowLink:1 SlowLink:2 SlowLink:3 SlowLink:60")]
    [InlineData("Deploy:1+SlowDisk Replace+SlowLink Backup+SlowDisk Drain+SlowDisk Restore+SlowLink")]
    public Task Every_variant_of_a_failed_node_is_hidden_in_memory_and_on_disk(string steps) =>
        lives.RunAsync($"26 5 automatic 100000 {steps}", $"27 4 automatic 25 disk {steps}");

    // The two processes have other string hashes and other earlier lives. The first runs these seeds anyway.
    [Fact]
    public async Task Drawn_lives_pass_and_repeat_exactly_in_another_process()
    {
        string[] plans = [.. TestSeed.Range(2, 5).Select(seed => $"{seed}")];
        using LifeProcess other = new();

        List<LifeReport>[] reports = await Task.WhenAll(ReportOnAsync(lives, plans), ReportOnAsync(other, plans.Reverse()));

        Assert.All(reports[0], report => report.MustHavePassed());
        Assert.Empty(reports[0].Except(reports[1]));

        static async Task<List<LifeReport>> ReportOnAsync(LifeProcess process, IEnumerable<string> plans)
        {
            List<LifeReport> reports = [];
            foreach (string plan in plans)
            {
                reports.Add(await process.ReportOnAsync(plan));
            }

            return reports;
        }
    }

    [Fact]
    public async Task A_loss_of_power_is_survived_only_by_a_log_that_syncs()
    {
        await lives.RunAsync("1 3 automatic 25 wal brief Storm+PowerLoss", "6 1 automatic 25 wal brief Storm:60+PowerLoss");
        LifeReport unsynced = await lives.ReportOnAsync("1 3 automatic 25 wal brief unsynced Storm+PowerLoss");
        Assert.StartsWith("FAILED", unsynced.Text);
    }

    [Theory]
    [InlineData("1 3", "first four words")]
    [InlineData("1 3 manual 25 99", "'99' is no Procedure")]
    [InlineData("1 3 manual 25 Storm:-3", "'-3'")]
    [InlineData("1 3 manual 25 Throw+Crash", "The checks of Throw do not allow Crash")]
    [InlineData("1 3 manual -5 Wait", "first four words")]
    [InlineData("1 3 manual 25 LoseShards", "LoseShards does not fit")]
    [InlineData("1 3 manual 25 CorrectSql", "CorrectSql does not fit")]
    [InlineData("1 3 manual 25 seeds Wait", "'seeds' needs 'sharded'")]
    public void A_wrong_plan_is_refused(string plan, string reason) =>
        Assert.Contains(reason, Assert.Throws<FormatException>(() => Plan.Parse(plan)).Message);

    [Fact]
    public void Seeds_draw_every_procedure_and_every_pair_of_disturbances()
    {
        Step[] steps = [.. Enumerable.Range(1, 1000).SelectMany(seed => Plan.Parse($"{RandomPlans.Draw(seed)}").Steps)];
        Disturbance[] all = Enum.GetValues<Disturbance>();

        IEnumerable<Step> ofHundredSeeds = Enumerable.Range(1, 100).SelectMany(seed => RandomPlans.Draw(seed).Steps);
        Assert.Equal(Enum.GetValues<Procedure>(), ofHundredSeeds.Select(step => step.Procedure).Distinct().Order());
        Assert.All(from a in all from b in all select a | b, pair => Assert.Contains(steps, step => step.Disturbance.HasFlag(pair)));
    }
}
