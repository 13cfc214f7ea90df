using System.Text;
using RaftActors.Protocol;
using RaftActors.Tests.Shared;
using Xunit;

namespace RaftActors.Dcf.Tests;

/// <summary>An application that follows the log through callbacks gets every entry, or is told which are missing.</summary>
[Trait("Tier", "Quick")]
public sealed class DcfMissingLogSpec : IAsyncLifetime
{
    private const string OftenSnapshots = "raft-actors.stream-defaults { snapshot-every-entries = 5, snapshot-reserved-entries = 0 }";

    private static readonly StreamId One = new(1);

    private readonly DcfCluster _cluster = new() { Settings = OftenSnapshots };
    private TestNode[] _nodes = [];

    public async Task InitializeAsync()
    {
        _nodes = _cluster.CreateAll();
        Array.ForEach(_nodes, node => node.Dcf.RegisterStateSource(WriteStateOf(node)));
        await DcfCluster.StartAsync(_nodes, _cluster.ThreeNodes);
        await Poll.UntilAsync(
            async () => (await _nodes[0].Dcf.GetStream(One).GetStatusAsync()) is { Role: Role.Leader, IsReady: true },
            what: "node 1 leads");
    }

    public async Task DisposeAsync() => await _cluster.DisposeAsync();

    [Fact]
    public async Task A_node_that_was_away_gets_every_entry_that_no_application_has_released()
    {
        await WriteAsync("before", 3);
        await GivenAsync(_nodes[2], 3);
        await _cluster.StopAsync(3);
        await WriteAsync("meanwhile", 30);

        _nodes[2] = _cluster.Create(3);
        await _nodes[2].Dcf.StartAsync(3, _cluster.ThreeNodes);
        await GivenAsync(_nodes[2], 33);
        Assert.Equal(_nodes[0].Written.Select(w => (w.Index, w.Text)), _nodes[2].Committed.Select(c => (c.Index, c.Text)));
        Assert.Empty(_nodes[2].Exceptions);
    }

    [Fact]
    public async Task A_node_that_lacks_entries_is_told_which_and_goes_on_when_it_has_the_state()
    {
        LogIndex had = await WriteAsync("before", 3);
        await GivenAsync(_nodes[2], 3);
        await _cluster.StopAsync(3);
        LogIndex last = await WriteAsync("meanwhile", 10);
        await GivenAsync(_nodes[1], 13);
        foreach (TestNode node in _nodes.Take(2))
        {
            DcfAdminResult truncated = await node.Dcf.TruncateAsync(One, last);
            Assert.True(truncated.Success, truncated.Reason);
            Assert.IsNotType<CommittedEntryFound>(await node.Dcf.ReadAsync(One, had.Next));
            Assert.IsType<CommittedEntryFound>(await node.Dcf.ReadAsync(One, last));
        }

        _nodes[2] = _cluster.Create(3);
        _nodes[2].Dcf.SetAppliedIndex(One, had);
        await _nodes[2].Dcf.StartAsync(3, _cluster.ThreeNodes);
        await Poll.UntilAsync(() => !_nodes[2].Exceptions.IsEmpty, what: "node 3 is told that entries are missing");
        DcfMissingLogException missing = Assert.IsType<DcfMissingLogException>(_nodes[2].Exceptions.First());
        Assert.Equal((One, had.Next, last.Previous), (missing.Stream, missing.First, missing.Last));
        await WriteAsync("later", 1);

        // The application is told before the status changes.
        RaftStream lacking = _nodes[2].Dcf.GetStream(One);
        StreamStatus status = await Poll.UntilAsync(() => lacking.GetStatusAsync(), s => s.Health == StreamHealth.Failed);
        Assert.Contains("ResumeAsync", status.FailureReason, StringComparison.Ordinal);
        Assert.Empty(_nodes[2].Committed);

        // Anyone who restarts it without the state is told again.
        await _cluster.StopAsync(3);
        _nodes[2] = _cluster.Create(3);
        await _nodes[2].Dcf.StartAsync(3, _cluster.ThreeNodes);
        await Poll.UntilAsync(() => !_nodes[2].Exceptions.IsEmpty, what: "node 3 is told again");
        Assert.Equal(last.Previous, Assert.IsType<DcfMissingLogException>(_nodes[2].Exceptions.First()).Last);

        using MemoryStream state = new();
        LogIndex fetched = await _nodes[2].Dcf.FetchStateAsync(One, state, from: 1);
        Assert.Equal(Text(_nodes[0], fetched), Encoding.UTF8.GetString(state.ToArray()));
        await Assert.ThrowsAsync<ArgumentOutOfRangeException>(() => _nodes[2].Dcf.ResumeAsync(One, had));
        await _nodes[2].Dcf.ResumeAsync(One, fetched);
        LogIndex next = await WriteAsync("with everybody again", 1);
        await Poll.UntilAsync(() => _nodes[2].Committed.Any(c => c.Index == next), what: "node 3 goes on");
        Assert.Equal([next], _nodes[2].Committed.Select(c => c.Index).Where(i => i > fetched));
        Assert.All(_nodes[2].Committed, c => Assert.True(c.Index > fetched));
    }

    [Fact]
    public async Task A_log_forgets_what_its_application_has_applied_and_gives_the_rest_again()
    {
        LogIndex last = await WriteAsync("record", 12);
        DcfAdminResult tooFar = await _nodes[0].Dcf.TruncateAsync(One, last + 5);
        Assert.False(tooFar.Success);
        Assert.Contains($"up to {last}", tooFar.Reason, StringComparison.Ordinal);
        Assert.IsType<SnapshotFailed>(await _nodes[0].Dcf.GetStream(One).TakeSnapshotAsync());
        LogIndex applied = new(last.Value - 4);
        _nodes[0].Dcf.SetAppliedIndex(One, applied);
        await WriteAsync("more", 1);
        await Poll.UntilAsync(
            async () =>
                (await _nodes[0].Dcf.GetStream(One).GetStatusAsync()).SnapshotIndex == applied,
            what: "a snapshot stands for what is applied");
        Assert.IsType<CommittedEntryFound>(await _nodes[0].Dcf.ReadAsync(One, applied.Next));

        await _cluster.StopAsync(1);
        _nodes[0] = _cluster.Create(1);
        await _nodes[0].Dcf.StartAsync(1, _cluster.ThreeNodes);
        await Poll.UntilAsync(() => _nodes[0].Committed.Count >= 5, what: "node 1 gives the rest again");
        Assert.Equal(applied.Next, _nodes[0].Committed.First().Index);
        Assert.Empty(_nodes[0].Exceptions);
    }

    private static string Text(TestNode node, LogIndex upTo) =>
        string.Join('\n', node.Written.Where(w => w.Index <= upTo).Select(w => w.Text));

    private static StateSource WriteStateOf(TestNode node) => async (_, destination, cancellationToken) =>
    {
        LogIndex last = node.Written.Last().Index;
        await destination.WriteAsync(Encoding.UTF8.GetBytes(Text(node, last)), cancellationToken);
        return last;
    };

    private static Task GivenAsync(TestNode node, int entries) =>
        Poll.UntilAsync(
            () => node.Committed.Count + node.Written.Count >= entries, what: $"node {node.Id} was given {entries} entries");

    private async Task<LogIndex> WriteAsync(string text, int count)
    {
        LogIndex last = LogIndex.Zero;
        for (int i = 0; i < count; i++)
        {
            DcfWriteResult written = await _nodes[0].Dcf.UniversalWriteAsync(One, Encoding.UTF8.GetBytes($"{text} {i}"));
            Assert.True(written.IsCommitted, written.Reason);
            last = written.Index;
        }

        return last;
    }
}
