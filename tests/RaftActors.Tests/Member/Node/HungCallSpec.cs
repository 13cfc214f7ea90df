using RaftActors.Features.Messaging;
using RaftActors.Features.Skips;
using RaftActors.Internal.Network.Frames;
using RaftActors.Remoting;
using RaftActors.Tests.Support;

namespace RaftActors.Tests.Members.Node;

/// <summary>A command that does not return. It blocks a real thread on each member, while the cluster runs in virtual time.</summary>
public sealed class HungCallSpec : IDisposable
{
    private const int MaxUnapplied = 8;

    private readonly VirtualCluster _cluster = new($"client-timeout = 5m, max-unapplied-entries = {MaxUnapplied}");
    private readonly Dictionary<VirtualNode, (RecordingStateMachine Machine, TaskCompletionSource Gate, Thread Thread)> _hung = [];
    private readonly VirtualNode _leader;
    private readonly VirtualNode[] _followers;
    private readonly Task<ProposalAnswer> _write;
    private readonly LogIndex _entry;

    public HungCallSpec()
    {
        _leader = _cluster.Leader();
        _followers = [.. _cluster.Nodes.Except([_leader])];
        _entry = _leader.Write("before").Index.Next;
        _cluster.Converged();
        Array.ForEach([.. _cluster.Nodes], node => node.BlockStateMachine());
        _write = _leader.BeginPropose("hangs");
        _cluster.Advance(TimeSpan.FromSeconds(1));
        foreach (VirtualNode node in _cluster.Nodes)
        {
            TaskCompletionSource entered = new(), gate = new();
            node.Machine.OnApply = () =>
            {
                entered.TrySetResult();
                gate.Task.Wait();

                // The test waits in Return until this thread ends, so the run stays repeatable.
                _ = _cluster.Local.Enter();
            };
            _hung[node] = (node.Machine, gate, node.UnblockOnOwnThread(until: entered.Task));
        }
    }

    [Fact]
    public void Entry_must_be_named_and_skipped_and_its_call_must_have_no_effect_when_it_returns()
    {
        _cluster.Advance(TimeSpan.FromSeconds(12));
        Assert.All(_cluster.Nodes, node => Assert.Contains($"applying entry {_entry} has not returned", node.Status().HealthReason));

        Assert.Equal(RepairOutcome.Done, Skip(confirm: true).Outcome);
        MustServeWith("before");
        string[] calls = [.. _hung[_leader].Machine.Calls];
        Return([.. _cluster.Nodes]);

        MustServeWith("before", "after");
        Assert.Equal(calls, _hung[_leader].Machine.Calls);
        Assert.IsType<OutcomeUnknown>(_cluster.Wait(_write));
    }

    [Theory]
    [InlineData(1)]
    [InlineData(12)]
    public void Members_whose_backlog_is_full_must_take_the_decision_to_skip(int hungSeconds)
    {
        string[] backlog = [.. Enumerable.Range(1, MaxUnapplied).Select(n => $"queued {n}")];
        Array.ForEach(backlog, command => _ = _leader.BeginPropose(command));
        _cluster.Advance(TimeSpan.FromSeconds(hungSeconds));
        Assert.IsType<Overloaded>(_cluster.Wait(_leader.BeginPropose("one too many")));

        Task<RepairAnswer> skip = _leader.Stream.SkipEntryAsync(_entry, confirm: true);
        _cluster.Advance(TimeSpan.FromSeconds(1));

        Assert.True(skip.IsCompleted);
        Assert.Equal(RepairOutcome.Done, _cluster.Wait(skip).Outcome);
        MustServeWith(["before", .. backlog]);
    }

    [Fact]
    public void Slow_call_must_be_unharmed_by_a_preview_and_by_a_refused_skip()
    {
        _cluster.Advance(TimeSpan.FromSeconds(30));
        RepairAnswer preview = Skip(confirm: false);
        Assert.Equal((RepairOutcome.Unconfirmed, "hangs"), (preview.Outcome, preview.Entry));
        Return(_followers[0]);
        Assert.Equal(RepairOutcome.Refused, Skip(confirm: true).Outcome);

        Return([.. _cluster.Nodes]);

        Assert.IsType<ProposalCommitted>(_cluster.Wait(_write));
        MustServeWith("before", "hangs");
        Assert.All(_hung, hung => Assert.Same(hung.Value.Machine, hung.Key.Machine));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Members_that_have_abandoned_the_call_must_resume_if_no_decision_follows(bool isLeaderLost)
    {
        bool isAsked = false;
        _cluster.Filter((_, to, frame) => !(to == _followers[0].Id && IsAbandon(frame) && (isAsked = true)));
        Task<RepairAnswer> skip = _leader.Stream.SkipEntryAsync(_entry, confirm: true);
        _cluster.Until(() => isAsked && _leader.Stream.Link.Calls!.IsAbandoned && _followers[1].Stream.Link.Calls!.IsAbandoned);
        Return([.. _cluster.Nodes]);
        if (isLeaderLost)
        {
            _cluster.Isolate(_leader.Id);
            _followers[1].Until(status => status.AppliedIndex > _entry);
            _cluster.Heal();
        }

        Assert.Equal(RepairOutcome.Refused, _cluster.Wait(skip).Outcome);
        Assert.IsType<OutcomeUnknown>(_cluster.Wait(_write));
        MustServeWith("before", "hangs");
    }

    [Fact]
    public void Member_that_misses_the_decision_must_not_apply_the_entry()
    {
        VirtualNode late = _followers[0];
        _cluster.Filter((_, to, _) => to != late.Id || !late.Stream.Link.Calls!.IsAbandoned);
        Assert.Equal(RepairOutcome.Done, Skip(confirm: true).Outcome);
        Return(late);

        _cluster.Advance(TimeSpan.FromSeconds(30));

        Assert.Same(_hung[late].Machine, late.Machine);
        Assert.Equal(_entry.Previous, late.Status().AppliedIndex);
        _cluster.Heal();
        MustServeWith("before");
    }

    [Fact]
    public void Stop_must_wait_for_a_slow_call_but_not_for_a_hung_one()
    {
        Task slow = _followers[0].Streams.StopStreamAsync(_cluster.Stream);
        _cluster.Advance(TimeSpan.FromSeconds(3));
        Assert.False(slow.IsCompleted);
        Return(_followers[0]);

        _followers[1].StopStream();

        VirtualCluster.Join(slow);
        Assert.Contains("shutdown", _hung[_followers[0]].Machine.Calls);
        Assert.DoesNotContain("shutdown", _hung[_followers[1]].Machine.Calls);
    }

    public void Dispose()
    {
        Return([.. _hung.Keys]);
        _cluster.Dispose();
    }

    private static bool IsAbandon(PeerFrame frame) =>
        PeerFrameHeader.TryRead(frame.Bytes, out PeerFrameHeader header, out ReadOnlyMemory<byte> body, out _) && (int)header.Type == 29
        && ReplicaBody.TryDecode(body, out ReplicaMessage? message) && message is SkipPoll { Step: SkipStep.Abandon };

    private RepairAnswer Skip(bool confirm) => _cluster.Wait(_leader.Stream.SkipEntryAsync(_entry, confirm));

    private void Return(params VirtualNode[] nodes)
    {
        foreach (VirtualNode node in nodes)
        {
            using IDisposable turn = _cluster.Local.Enter();
            _hung[node].Machine.OnApply = null;
            _hung[node].Gate.TrySetResult();
            Assert.True(_hung[node].Thread.Join(TimeSpan.FromSeconds(30)));
        }
    }

    private void MustServeWith(params string[] applied)
    {
        Array.ForEach([.. _cluster.Nodes], node => node.Until(status => status.IsReady && status.AppliedIndex >= _entry));
        _cluster.Leader().Write("after");
        _cluster.Converged();
        Assert.All(_cluster.Nodes, node => Assert.Equal([.. applied, "after"], node.Machine.Applied));
    }
}
