using System.Collections.Concurrent;
using System.Text;
using Akka.Configuration;
using RaftActors.Protocol;
using RaftActors.Tests.Shared;
using Xunit;

namespace RaftActors.Dcf.Tests;

/// <summary>A callback that throws for an entry stops its node there, so that the application's log has no hole.</summary>
[Trait("Tier", "Quick")]
public sealed class DcfFailedCallbackSpec : IAsyncLifetime
{
    private static readonly StreamId One = new(1);

    private readonly DcfCluster _cluster = new();
    private readonly ConcurrentQueue<string> _taken = new();
    private readonly InvalidOperationException _bug = new("the standby cannot take it");
    private volatile string? _refused = "b";

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync() => await _cluster.DisposeAsync();

    [Fact]
    public async Task Standby_must_stop_at_the_entry_and_get_it_again_after_a_restart()
    {
        string cluster = _cluster.Describe("LEADER PASSIVE");
        TestNode leader = _cluster.CreateOnlyVoter();
        TestNode standby = Watch(_cluster.CreateOnlyVoter(2));
        await DcfCluster.StartAsync([leader, standby], cluster);
        LogIndex first = await WriteAsync(leader.Dcf, "a");
        LogIndex missed = await WriteAsync(leader.Dcf, "b");
        await WriteAsync(leader.Dcf, "c");

        await AssertStoppedBeforeAsync(standby.Dcf, missed);
        Assert.Same(_bug, Assert.Single(standby.Exceptions));
        Assert.False(await standby.Dcf.NodeIsHealthyAsync(One));
        Assert.Throws<ArgumentOutOfRangeException>(() => standby.Dcf.SetAppliedIndex(One, missed));
        Assert.False((await standby.Dcf.TruncateAsync(One, missed.Next)).Success);

        // The entry comes again while the node is still starting.
        await _cluster.StopAsync(2);
        standby = Watch(_cluster.CreateOnlyVoter(2));
        standby.Dcf.SetAppliedIndex(One, first);
        await standby.Dcf.StartAsync(2, cluster);
        await AssertStoppedBeforeAsync(standby.Dcf, missed);

        await _cluster.StopAsync(2);
        _refused = null;
        standby = Watch(_cluster.CreateOnlyVoter(2));
        standby.Dcf.SetAppliedIndex(One, first);
        await standby.Dcf.StartAsync(2, cluster);
        await Poll.UntilAsync(() => _taken.Contains("c"));
        Assert.Equal(["a", "b", "c"], _taken);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Leader_must_stop_at_its_own_write_until_it_is_resumed(bool hasOwnStateMachine)
    {
        await using Dcf node = new(new DcfOptions
        {
            DataPath = _cluster.Folder.Path,
            Config = ConfigurationFactory.ParseString(DcfCluster.LongTimeouts),
            StateMachine = hasOwnStateMachine ? _ => new ChainedHashStateMachine() : null,
        });
        node.RegisterAfterWriter((_, _, buffer, _, _) => Take(buffer));
        node.RegisterConsensusNotify((_, _, buffer, _) => Take(buffer));
        await node.StartAsync(1, _cluster.OneNode);
        LogIndex first = await WriteAsync(node, "a");

        DcfWriteResult written = await node.WriteAsync(One, "b"u8.ToArray());

        Assert.Equal(hasOwnStateMachine ? DcfWriteStatus.OutcomeUnknown : DcfWriteStatus.Committed, written.Status);
        await AssertStoppedBeforeAsync(node, first.Next);
        Assert.IsType<SnapshotFailed>(await node.GetStream(One).TakeSnapshotAsync());
        _refused = null;
        await node.ResumeAsync(One, first);
        await WriteAsync(node, "c");
        Assert.Equal(["a", "b", "c"], _taken);
    }

    private static async Task<LogIndex> WriteAsync(Dcf node, string text)
    {
        DcfWriteResult written = await node.UniversalWriteAsync(One, Encoding.UTF8.GetBytes(text));
        Assert.True(written.IsCommitted, written.Reason);
        return written.Index;
    }

    private async Task AssertStoppedBeforeAsync(Dcf node, LogIndex entry)
    {
        await Poll.UntilAsync(
            async () => await node.GetStream(One).GetStatusAsync() is { Health: StreamHealth.Failed } status
                && status.AppliedIndex == entry.Previous,
            what: "the node has stopped before the entry");
        Assert.Contains(_bug.Message, (await node.GetStream(One).GetStatusAsync()).HealthReason, StringComparison.Ordinal);
        Assert.Equal(["a"], _taken);
    }

    private TestNode Watch(TestNode node)
    {
        node.Dcf.RegisterConsensusNotify((_, _, buffer, _) => Take(buffer));
        return node;
    }

    private void Take(ReadOnlyMemory<byte> buffer)
    {
        string text = Encoding.UTF8.GetString(buffer.Span);
        if (text == _refused)
        {
            throw _bug;
        }

        _taken.Enqueue(text);
    }
}
