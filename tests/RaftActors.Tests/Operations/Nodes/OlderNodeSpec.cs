using System.Text.Json.Nodes;
using Akka.Actor;
using Akka.Actor.Dsl;
using RaftActors.Administration;
using RaftActors.Configuration;
using RaftActors.TestKit;
using RaftActors.Tests.Shared;
using RaftActors.Tests.Support;

namespace RaftActors.Tests.Operations.Nodes;

/// <summary>The operator's side recognizes a node's release by the keys of its status, whatever the words of its refusals.</summary>
[Trait("Tier", "Quick")]
public sealed class OlderNodeSpec : IAsyncLifetime
{
    private const string Refusal = "stream 'x' is not known or not complete";

    private readonly TaskCompletionSource<string> _request = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly InProcessCluster _node = new(1) { Name = "tests" };
    private readonly InProcessCluster _tool = new(1) { Name = "tool" };

    private string Address => _node.Address(1);

    public Task InitializeAsync() => Task.CompletedTask;

    public Task DisposeAsync() => Task.WhenAll(_tool.DisposeAsync().AsTask(), _node.DisposeAsync().AsTask());

    [Theory]
    [InlineData("state_machine_version", "has no backups")]
    [InlineData("", Refusal)]
    public async Task Refused_backup_must_blame_the_release_only_if_it_has_no_backups(string missingKey, string expected)
    {
        StartStandIn(missingKey);

        NodeUnreachableException e = await Assert.ThrowsAsync<NodeUnreachableException>(
            () => StartAdmin().BackupAsync(Address, "tests", _tool.Folder.File("backup")));

        Assert.Contains(expected, e.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("identity", false)]
    [InlineData("", true)]
    public async Task Recovery_must_name_addresses_only_to_a_release_that_takes_them(string missingKey, bool hasAddresses)
    {
        StartStandIn(missingKey);
        Dictionary<NodeId, string> survivors = new() { [new NodeId(1)] = Address };

        await Assert.ThrowsAsync<NodeUnreachableException>(
            () => StartAdmin().RecoverAsync(survivors, "tests", LocalCluster.Stream, TimeSpan.FromSeconds(30)));

        Assert.Equal(hasAddresses, (await _request.Task).Contains(Address, StringComparison.Ordinal));
    }

    [Theory]
    [InlineData("log_format", true)]
    [InlineData("", false)]
    public async Task Recovery_plan_must_name_a_survivor_that_cannot_read_gaps(string missingKey, bool isOlder)
    {
        StartStandIn(missingKey);
        Dictionary<NodeId, string> survivors = new() { [new NodeId(1)] = Address };

        RecoveryPlan plan =
            await StartAdmin().PlanRecoveryAsync(survivors, "tests", LocalCluster.Stream, TimeSpan.FromSeconds(30));

        Assert.Equal(isOlder, Assert.Single(plan.Reports).IsOlderRelease);
    }

    private static string StatusWithout(string key)
    {
        using VirtualCluster cluster = new(members: 1);
        JsonObject status = JsonNode.Parse(StreamStatusJson.Write(cluster.Leader().Status()))!.AsObject();
        status.Remove(key);
        return status.ToJsonString();
    }

    private RaftAdmin StartAdmin() => new(_tool.StartSystem(1));

    private void StartStandIn(string missingKey)
    {
        AdminReply status = new(true, [StatusWithout(missingKey)]);
        _node.StartSystem(1, RaftSettings.Serializers()).ActorOf(
            raft => raft.Receive<AdminRequest>((request, context) =>
            {
                bool isStatus = request.Verb == AdminRequest.Status;
                _ = isStatus || _request.TrySetResult(request.Verb);
                context.Sender.Tell(isStatus ? status : new AdminReply(false, [Refusal]));
            }),
            "raft");
    }
}
