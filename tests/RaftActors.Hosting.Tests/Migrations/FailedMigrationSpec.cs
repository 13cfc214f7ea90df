using System.Text;
using System.Text.RegularExpressions;
using Microsoft.Extensions.DependencyInjection;
using RaftActors.Hosting.Tests.Catalog;
using RaftActors.Tests.Shared;

namespace RaftActors.Hosting.Tests.Migrations;

/// <summary>Deployments whose <c>OnVersionRaised</c> throws when it is half done.</summary>
[Collection(VirtualTime.Name)]
public sealed class FailedMigrationSpec
{
    private const string Unique = "UNIQUE constraint failed: users.name";
    private const string SameKey = "ArgumentException: An item with the same key";

    [Theory]
    [InlineData(DiskUsers.Name, MemoryUsers.Name, Unique)]
    [InlineData(MemoryUsers.Name, DiskUsers.Name, SameKey)]
    public async Task All_streams_must_serve_on_at_the_old_version_until_a_rollback_or_a_repair(string bad, string good, string error)
    {
        await using UserCluster cluster = await UserCluster.OfStreamsAsync();
        await cluster.WriteAsync(bad, new AddUser("A"));

        await cluster.DeployAsync(new Release(2));

        await cluster.DegradedAsync(error);
        Assert.True(cluster.Hosts.HasLogged(error));
        string[] status = ["status", "--node", cluster.Hosts.Address(1), "--system", HostCluster.SystemName];
        await Poll.UntilAsync(
            async () => (await cluster.Hosts.RunToolAsync(status)).Output,
            json => Regex.IsMatch(json, $"\"rollback_possible\":true,\"finalization_waits_for\":\"[^\"]*stream {bad} failed[^\"]*{error}"));
        await cluster.WriteAsync(bad, new AddUser("c"));
        await cluster.MustHaveAsync(bad, 1, "a b A c");
        await cluster.MustHaveAsync(good, 1, "a b");

        await cluster.DeployAsync(new Release(1));
        await cluster.Hosts.ReadyAsync();
        await cluster.MustHaveAsync(bad, 1, "a b A c");

        await cluster.DeployAsync(new Release(2));
        await cluster.DegradedAsync(error);
        await cluster.WriteAsync(bad, new RemoveUser("A"));
        await cluster.MustHaveAsync(bad, 2, "A B C");
        await cluster.MustHaveAsync(good, 2, "A B");
        await cluster.Hosts.ReadyAsync();
    }

    [Theory]
    [InlineData(DiskUsers.Name)]
    [InlineData(MemoryUsers.Name)]
    public async Task Migration_that_gives_a_member_another_state_must_be_undone(string stream)
    {
        await using UserCluster cluster = await UserCluster.StartAsync(
            3,
            "Automatic",
            null,
            akka => _ = stream == DiskUsers.Name ? akka.WithRaftStream<DiskUsers>(stream) : akka.WithRaftStream<MemoryUsers>(stream));
        await cluster.WriteAsync(stream, new AddUser("a"));

        await cluster.DeployAsync(new Release(2), 1, 2);
        await cluster.DeployAsync(new Release(2) { Suffix = "!" }, 3);

        await cluster.DegradedAsync("it has led to another state than on node");
        await cluster.MustHaveAsync(stream, 1, "a");
        await cluster.DeployAsync(new Release(2), 3);
        await cluster.MustHaveAsync(stream, 2, "A");
    }

    [Fact]
    [Trait("Tier", "Extended")]
    public async Task Duplicate_that_arrives_after_a_successful_attempt_must_leave_the_rollback_possible()
    {
        await using UserCluster cluster = await UserCluster.OfStreamsAsync();
        Release next = new(2) { Slow = MemoryUsers.Name, Duration = TimeSpan.FromSeconds(20) };
        await cluster.DeployAsync(next);
        await Poll.UntilAsync(() => next.Runs.Count == 6);

        // The stream that is ready does not hold its writes back for all the time that the other takes.
        await cluster.WriteAsync(DiskUsers.Name, new AddUser("A"));
        Assert.Equal(6, next.Runs.Count);

        await cluster.DegradedAsync(Unique);
        await cluster.DeployAsync(new Release(1));
        await cluster.MustHaveAsync(DiskUsers.Name, 1, "a b A");
        await cluster.MustHaveAsync(MemoryUsers.Name, 1, "a b");
    }

    [Fact]
    [Trait("Tier", "Extended")]
    public async Task Failure_on_one_follower_must_stop_no_member_and_be_retried_rarely_until_that_node_is_fixed()
    {
        await using UserCluster cluster = await UserCluster.OfStreamsAsync();
        Release broken = new(2) { IsBroken = true };
        await cluster.DeployAsync(new Release(2), 1, 2);
        await cluster.DeployAsync(broken, 3);
        await cluster.DegradedAsync("on node 3: SqliteException: SQLite Error 1: 'no such table: misspelled'");

        for (int i = 0; i < 60; i++)
        {
            await cluster.Users(1, DiskUsers.Name).ProposeAsync(new RemoveUser("nobody"));
            await UserCluster.PassAsync(2);
        }

        Assert.InRange(broken.Runs.Count(stream => stream == DiskUsers.Name), 3, 8);
        await cluster.MustHaveAsync(DiskUsers.Name, 1, "a b");
        await cluster.DeployAsync(new Release(2), 3);
        await cluster.MustHaveAsync(DiskUsers.Name, 2, "A B");
    }

    [Fact]
    [Trait("Tier", "Extended")]
    public async Task Retries_must_not_hold_the_writes_of_another_stream_whose_migration_is_slow()
    {
        await using UserCluster cluster = await UserCluster.OfStreamsAsync();
        await cluster.WriteAsync(DiskUsers.Name, new AddUser("A"));
        Release next = new(2) { Slow = MemoryUsers.Name, Duration = TimeSpan.FromSeconds(20) };
        await cluster.DeployAsync(next);
        await cluster.DegradedAsync(Unique);
        await UserCluster.PassAsync(30);

        // One finalizer then speaks to both leaders at once.
        foreach (string stream in UserCluster.Streams)
        {
            if ((int)(await cluster.Member(1, stream).GetStatusAsync()).Leader.Value is not 1 and var leader)
            {
                await cluster.Member(leader, stream).TransferLeadershipAsync(new NodeId(1));
            }
        }

        next.Runs.Clear();
        for (int i = 0; i < 40; i++)
        {
            await cluster.WriteAsync(DiskUsers.Name, new RemoveUser("nobody"));
            await UserCluster.PassAsync(2);
        }

        Assert.Equal([DiskUsers.Name], next.Runs.Distinct());
        await cluster.WriteAsync(DiskUsers.Name, new RemoveUser("A"));
        await cluster.MustHaveAsync(DiskUsers.Name, 2, "A B");
        await cluster.MustHaveAsync(MemoryUsers.Name, 2, "A B");
    }

    [Fact]
    [Trait("Tier", "Extended")]
    public async Task Finalize_must_name_the_error_and_try_again_each_time()
    {
        await using UserCluster cluster = await UserCluster.OfStreamsAsync("Manual");
        await cluster.WriteAsync(DiskUsers.Name, new AddUser("A"));
        Release next = new(2);
        await cluster.DeployAsync(next);
        await UserCluster.PassAsync(3);
        Assert.Empty(next.Runs);

        (int code, string output) = await cluster.Hosts.ToolAsync("finalize");
        Assert.Equal(1, code);
        Assert.Matches($"cannot be finalized now: the migration of stream disk failed on node .*{Unique}", output);

        await cluster.WriteAsync(DiskUsers.Name, new RemoveUser("A"));
        (code, output) = await cluster.Hosts.ToolAsync("finalize");
        Assert.True(code == 0, output);
        await cluster.MustHaveAsync(DiskUsers.Name, 2, "A B");
    }

    [Fact]
    public async Task Tenant_that_fails_must_serve_on_while_the_others_are_finalized_and_follow_after_a_repair()
    {
        await using UserCluster cluster = await UserCluster.StartAsync(
            4, "Automatic", services => services.AddRaftCatalog<DiskUsers, IUserCommand>("users"), null);
        foreach (string name in (string[])["good", "bad"])
        {
            await (await Catalog().CreateAsync(name)).ProposeAsync(new AddUser("a"));
        }

        await (await Catalog().CreateAsync("bad")).ProposeAsync(new AddUser("A"));
        await cluster.DeployAsync(new Release(2));

        await Poll.UntilAsync(() => NamesAsync("good"), names => names == "A");
        CatalogStream<IUserCommand> bad = await Catalog().CreateAsync("bad");
        await Task.WhenAll(bad.Nodes.Select(node => Poll.UntilAsync(
            async () => (await cluster.HealthAsync((int)node.Value)).Description!,
            text => text.StartsWith("stream users/bad: version 1 stays in effect", StringComparison.Ordinal))));
        (int code, string output) = await cluster.Hosts.ToolAsync("finalize");
        Assert.NotEqual(0, code);
        Assert.Matches($"the migration of stream users/bad failed on node .*{Unique}", output);
        await bad.ProposeAsync(new AddUser("b"));
        Assert.Equal("a A b", await NamesAsync("bad"));

        await bad.ProposeAsync(new RemoveUser("A"));
        await Poll.UntilAsync(() => NamesAsync("bad"), names => names == "A B");
        await cluster.Hosts.ReadyAsync();

        RaftCatalog<IUserCommand> Catalog() => cluster.Hosts[1].GetRequiredService<RaftCatalog<IUserCommand>>();

        async Task<string> NamesAsync(string name) => await (await Catalog().CreateAsync(name)).QueryAsync(new UserNames());
    }

    [Fact]
    public async Task Catalog_must_not_be_finalized_while_only_followers_report_a_migration_and_must_say_so()
    {
        await using UserCluster cluster = await UserCluster.StartAsync(
            3,
            "Manual",
            services => _ = services.Any(service => service.ImplementationInstance is Release { LacksMigration: true })
                ? services.AddRaftCatalog<PlainUsers, IUserCommand>("users")
                : services.AddRaftCatalog<MemoryUsers, IUserCommand>("users"),
            null);
        await (await TenantAsync(1)).ProposeAsync(new AddUser("a"));
        await cluster.DeployAsync(new Release(2) { LacksMigration = true }, 1);
        await cluster.DeployAsync(new Release(2), 2, 3);
        if ((await (await TenantAsync(1)).Local!.Stream.GetStatusAsync()).Leader.Value is not 1 and var leader)
        {
            await (await TenantAsync((int)leader)).Local!.Stream.TransferLeadershipAsync(new NodeId(1));
        }

        RepairAnswer answer = await RaftStreams.Get(cluster.Hosts.System(1)).FinalizeDeploymentAsync(TimeSpan.FromSeconds(3));

        Assert.Contains("stream users/t has a migration on nodes 2, 3, but its leader", answer.Reason, StringComparison.Ordinal);
        StreamStatus catalog = await cluster.Member(1, "users").GetStatusAsync();
        Assert.True(catalog.IsRollbackPossible);
        Assert.Contains("lacks OnVersionRaised", catalog.FinalizationWaitsFor, StringComparison.Ordinal);

        Task<CatalogStream<IUserCommand>> TenantAsync(int node) =>
            cluster.Hosts[node].GetRequiredService<RaftCatalog<IUserCommand>>().CreateAsync("t");
    }

    [Fact]
    [Trait("Tier", "Extended")]
    public async Task Finalize_must_not_refuse_what_goes_on_because_a_tenant_of_an_earlier_deployment_fails_again()
    {
        await using UserCluster cluster = await UserCluster.StartAsync(
            3,
            "Manual",
            services => services.AddRaftCatalog<DiskUsers, IUserCommand>("users"),
            akka => akka.WithRaftStream<MemoryUsers>(MemoryUsers.Name));
        await cluster.WriteAsync(MemoryUsers.Name, new AddUser("a"));
        await (await TenantAsync("good")).ProposeAsync(new AddUser("a"));
        await (await TenantAsync("bad")).ProposeAsync(new AddUser("a"));
        await (await TenantAsync("bad")).ProposeAsync(new AddUser("A"));
        await cluster.DeployAsync(new Release(2) { InMemory = 1 });
        await cluster.Hosts.ToolAsync("finalize");
        await Poll.UntilAsync(async () => await (await TenantAsync("good")).QueryAsync(new UserNames()), names => names == "A");
        await cluster.DeployAsync(new Release(2) { Slow = MemoryUsers.Name });

        (_, string output) = await cluster.Hosts.ToolAsync("finalize");

        await cluster.MustHaveAsync(MemoryUsers.Name, 2, "A");
        Assert.Contains("has begun, but is not complete", output, StringComparison.Ordinal);

        async Task<CatalogStream<IUserCommand>> TenantAsync(string name) =>
            await cluster.Hosts[1].GetRequiredService<RaftCatalog<IUserCommand>>().CreateAsync(name);
    }

    [Fact]
    [Trait("Tier", "Extended")]
    public async Task Migration_that_works_for_no_tenant_must_leave_the_rollback_possible()
    {
        await using UserCluster cluster = await UserCluster.StartAsync(
            4, "Automatic", services => services.AddRaftCatalog<DiskUsers, IUserCommand>("users"), null);
        for (int n = 0; n < 6; n++)
        {
            await AddAsync($"t{n}");
        }

        await cluster.DeployAsync(new Release(2) { IsBroken = true });

        await Poll.UntilAsync(
            () => cluster.Member(1, "users").GetStatusAsync(),
            status => status.IsRollbackPossible && status.FinalizationWaitsFor?.Contains("misspelled", StringComparison.Ordinal) == true);
        await AddAsync("new");
        await cluster.DeployAsync(new Release(1));
        await cluster.Hosts.ReadyAsync();
        await AddAsync("t0");

        async Task AddAsync(string name) =>
            await (await cluster.Hosts[1].GetRequiredService<RaftCatalog<IUserCommand>>().CreateAsync(name)).ProposeAsync(new AddUser("a"));
    }

    [Fact]
    [Trait("Tier", "Extended")]
    public async Task Byte_state_machine_must_be_restarted_without_a_trace_of_its_migration()
    {
        await using UserCluster cluster =
            await UserCluster.StartAsync(3, "Automatic", null, akka => akka.WithRaftStream<ByteUser>(ByteUser.Name));
        await WriteAsync("bad");
        Release next = new(2);
        await cluster.DeployAsync(next);

        await cluster.DegradedAsync("ArgumentOutOfRangeException");
        await UserCluster.PassAsync(30);
        Assert.Equal("bad", await ReadAsync());
        Assert.InRange(next.Runs.Count, 1, 3);

        await WriteAsync("good");
        await Poll.UntilAsync(ReadAsync, text => text == "good!");

        Task WriteAsync(string text) => Poll.UntilAsync(
            async () => await cluster.Member(1, ByteUser.Name).ProposeAsync(Encoding.UTF8.GetBytes(text)) is ProposalCommitted);

        async Task<string> ReadAsync() => await cluster.Member(2, ByteUser.Name).QueryAsync(new byte[1]) is ReadCompleted read
            ? Encoding.UTF8.GetString(read.Result.Span)
            : "";
    }
}
