using System.Reflection;
using System.Text.Json.Nodes;
using Akka.Actor;
using Akka.Event;
using Akka.Hosting;
using Microsoft.Extensions.DependencyInjection;
using RaftActors.Hosting.Tests.Catalog;
using RaftActors.Internal.Diagnostics;
using RaftActors.Tests.Shared;
using RaftActors.Tests.Shared.Processes;
using Xunit.Abstractions;

namespace RaftActors.Hosting.Tests;

/// <summary>What an application logs that has not configured Akka's loggers.</summary>
[Trait("Tier", "Quick")]
public sealed class HostLogSpec(ITestOutputHelper output)
{
    // A slow disk, and what follows from it. These are right on a machine that pauses.
    private static readonly int[] OfSlowMachine = [34, 49];

    // Applications name these in Logging:LogLevel.
    [Fact]
    public void The_categories_of_the_runtime_must_stay_as_they_were_released()
    {
        string[] released =
        [
            "Administration", "Backup", "Balance", "Configuration", "Heartbeats", "Log", "Network", "Node", "Peers", "Sessions",
            "Snapshots", "StateMachine", "Streams", "TypedMachines", "Versions", "Wire",
        ];
        Type[] types = typeof(RaftStream).Assembly.GetTypes();

        Assert.Equal(
            released.Select(area => $"RaftActors.{area}"),
            types.Select(type => type.GetCustomAttribute<LogCategoryAttribute>()?.Name).OfType<string>().Distinct().Order());
        Assert.Empty(
            from type in types
            where type.IsSubclassOf(typeof(ActorBase)) && !type.IsDefined(typeof(LogCategoryAttribute))
            where type.GetFields(BindingFlags.NonPublic | BindingFlags.Instance).Any(field => field.FieldType == typeof(ILoggingAdapter))
            select type.Name);
    }

    [Fact]
    [Trait("Tier", "Full")]
    public async Task Every_line_from_start_to_stop_must_go_through_ILogger()
    {
        string[] printed = await RunAsync(
            "--environment=Development", "--Logging:Console:FormatterName=json", "--Logging:LogLevel:Default=Information",
            "--Logging:LogLevel:RaftActors.Streams=None", "--Logging:LogLevel:Akka=Debug");

        Assert.All(printed, line => Assert.StartsWith("{\"EventId\":", line, StringComparison.Ordinal));
        JsonNode[] lines = [.. printed.Select(line => JsonNode.Parse(line)!)];
        JsonNode leads = lines.First(line => $"{line["State"]?["Role"]}" == "Leader");
        Assert.Equal("RaftActors.Node 1 counter", $"{leads["Category"]} {leads["EventId"]} {leads["State"]!["StreamName"]}");
        Assert.StartsWith("Stream counter node 1: Leader", $"{leads["Message"]}", StringComparison.Ordinal);
        Assert.Contains(lines, line => $"{line["Message"]}".StartsWith("Remoting started", StringComparison.Ordinal));
        Assert.Contains(lines, line => $"{line["LogLevel"]}" == "Debug");
        Assert.DoesNotContain(lines, line => $"{line["Category"]}" == "RaftActors.Streams");

        // The first probe may come before the election.
        Assert.Empty(
            from line in lines
            where $"{line["LogLevel"]}" is not ("Debug" or "Information") && !OfSlowMachine.Contains((int)line["EventId"]!)
                && !$"{line["Category"]}".Contains("HealthChecks", StringComparison.Ordinal)
            select line.ToJsonString());
    }

    [Fact]
    [Trait("Tier", "Full")]
    public async Task Loggers_that_the_application_has_chosen_must_stay()
    {
        string[] printed = await RunAsync("--Logging:LogLevel:Default=None", "--Raft:Hocon=akka.loggers = [\"Akka.Event.DefaultLogger\"]");

        Assert.Contains(printed, line => line.StartsWith("[INFO]", StringComparison.Ordinal) && line.Contains("[EventId=1]"));
    }

    [Fact]
    [Trait("Tier", "Full")]
    public Task Host_without_a_provider_must_keep_Akka_s_console() =>
        Host_must_lose_Akka_s_errors_only_if_it_says_so(BareHost.NoProvider, "[ERROR]");

    [Theory]
    [Trait("Tier", "Extended")]
    [InlineData(BareHost.IdleProvider, "[ERROR]")]
    [InlineData(BareHost.OwnFactory, "fail: Akka")]
    [InlineData(BareHost.SwitchedOff, null)]
    public async Task Host_must_lose_Akka_s_errors_only_if_it_says_so(string logging, string? expected)
    {
        using ProcessGroup node = new(output);
        TestProgram program = TestProgram.Dotnet("RaftActors.Hosting.Tests.dll", nameof(BareHost), logging, node.AddressOf(1));

        string[] printed = (await program.In(node.Folder.Path).RunAsync()).MustBe(0).Lines;

        Assert.Equal(expected is null ? 0 : 1, printed.Count(line => line.Contains(BareHost.Error, StringComparison.Ordinal)));
        Assert.True(expected is null || printed.Any(line => line.Contains(expected, StringComparison.Ordinal)), string.Join('\n', printed));
    }

    [Fact]
    [Trait("Tier", "Full")]
    public async Task Starting_nodes_creating_streams_and_stopping_must_log_no_warning()
    {
        await using HostCluster cluster = new(
            3, host => host.Services.AddRaftCatalog<Account, Deposit>("accounts"), akka => akka.WithRaftStream<Counter>("counter"));
        foreach (int node in cluster.Founders)
        {
            await cluster.StartAsync(node);
        }

        await cluster.ElectAsync();
        await cluster.FillAsync(10);
        await cluster.Catalog(2).DeleteAsync("a1");
        foreach (int node in cluster.Founders)
        {
            await cluster.StopAsync(node);
        }

        Assert.Empty(
            from line in cluster.Log
            where line.LogLevel() >= LogLevel.WarningLevel && !OfSlowMachine.Any(id => $"{line}".Contains($"[EventId={id}]"))
            select $"{line}");
    }

    // The other nodes connect as soon as remoting listens, which is long before the first stream starts.
    [Theory]
    [InlineData("10.0.0.2%3A4001", LogFilterDecision.Drop)]
    [InlineData("10.0.0.2%3A40010", LogFilterDecision.NoDecision)]
    [InlineData("10.0.0.9%3A4001", LogFilterDecision.NoDecision)]
    public void A_lost_connection_to_another_node_must_be_filtered_before_the_system_starts(string peer, LogFilterDecision expected)
    {
        AkkaConfigurationBuilder akka = new AkkaConfigurationBuilder(new ServiceCollection(), "shop").WithRaft(raft =>
        {
            raft.NodeId = 1;
            raft.Nodes = new() { ["1"] = "10.0.0.1:4001", ["2"] = "10.0.0.2:4001" };
        });
        string writer = $"akka.tcp://shop@10.0.0.1:4001/system/endpointManager/reliableEndpointWriter-akka.tcp%3A%2F%2Fshop%40{peer}-2";

        LogFilterBase filter = Assert.Single(akka.Setups.OfType<LogFilterSetup>().Single().Filters);

        Assert.Equal(expected, filter.ShouldKeepMessage(new Error(null, writer, typeof(ActorBase), "Disassociated")));
    }

    private async Task<string[]> RunAsync(params string[] arguments)
    {
        using WebProcesses server = new(output);
        string[] node = [$"--urls={server.UrlOf(1)}", .. server.RaftArguments(1, [1])];
        TestProcess process = server.Start(1, TestProgram.Dotnet("WebCounter.dll", [.. node, .. arguments]).In(server.FolderOf(1)));
        await server.GetAsync(1, "/health/ready");
        return (await process.TerminateAsync()).MustBe(0).Lines;
    }
}
