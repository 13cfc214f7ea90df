using Akka.Actor;
using RaftActors.Internal.Operations.Nodes;
using RaftActors.Tests.Shared;
using static RaftActors.Tests.Operations.Backup.BackupSite;

namespace RaftActors.Tests.Operations.Backup;

/// <summary>After a restore or a forced recovery, no term, position or session id of the lost history comes again.</summary>
[Trait("Tier", "Quick")]
public sealed class EpochSpec : IAsyncLifetime
{
    private readonly BackupSite _site = new();
    private EntryId _highest;

    public Task InitializeAsync() => Task.CompletedTask;

    public Task DisposeAsync() => _site.DisposeAsync().AsTask();

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Restores_in_any_order_must_continue_above_every_earlier_history(bool hasSnapshots)
    {
        Node node = await StartAsync(_site.Node(1), hasSnapshots, 1);
        await ElectAsync(node.Stream);
        Backup older = await BackUpAsync(node, "older");
        Backup newer = await BackUpAsync(node, "newer");
        List<EntryId> written = [older.Last, newer.Last, await AddAsync(node)];

        node = await RestoreAsync(node, newer, written, hasSnapshots);
        Backup ofRestored = await BackUpAsync(node, "of-restored");
        written.Add(ofRestored.Last);
        foreach (Backup backup in (Backup[])[older, older, ofRestored])
        {
            node = await RestoreAsync(node, backup, written, hasSnapshots);
        }
    }

    [Fact]
    public async Task A_lost_position_and_a_lost_session_must_be_refused_however_much_follows()
    {
        Node old = await StartAsync(_site.Node(1), true, 1);
        await ElectAsync(old.Stream);
        Backup backup = await BackUpAsync(old, "file");
        RaftSession session = await old.Stream.OpenSessionAsync();
        ulong sessionId = session.Id;
        await session.DisposeAsync();
        LogIndex lost = (await AddAsync(old)).Index;

        Node node = await RestoreAsync(old, backup, [], hasSnapshots: true);
        await using RaftSession other = await node.Stream.OpenSessionAsync();
        await Task.WhenAll(Enumerable.Range(0, 300).Select(_ => node.Typed.ProposeAsync(new Add())));
        Assert.IsType<SnapshotCompleted>(await node.Stream.TakeSnapshotAsync());

        ProposalAnswer retry = await node.Stream.ProposeAsync(new byte[1], new ProposeOptions { Session = new(sessionId, 1) });
        Assert.Equal(RefusalCode.SessionExpired, Assert.IsType<ProposalRefused>(retry).Code);
        await AssertLostAsync(node, lost);
        LogIndex? next = Assert.IsType<CommittedEntryUnavailable>(await node.Stream.ReadCommittedAsync(backup.Last.Index.Next)).GapEnd;
        Assert.Equal(next, Assert.IsType<CommittedEntryFound>(await node.Stream.ReadCommittedAsync(next!.Value)).Index);
        await node.Typed.HoldLogAsync("reader", backup.Last.Index);
        Assert.Equal(301, await node.Typed.SubscribeAsync(backup.Last.Index).Take(301).CountAsync());

        // Neither a cut inside the gap nor a restart may make the position valid.
        await node.Stream.TruncateLogAsync(lost.Next);
        node = await RestartAsync(node);
        await AssertLostAsync(node, lost);
        await node.Stream.TruncateLogAsync((await node.Stream.GetStatusAsync()).SnapshotIndex.Next);
        node = await RestartAsync(node);
        await Assert.ThrowsAsync<LogCompactedException>(() => NextAsync(node, lost));
        Assert.Equal(303, (await node.Typed.ProposeAsync(new Add())).Length);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Nodes_that_are_restored_at_different_times_or_not_at_all_must_agree(bool hasSnapshots)
    {
        Node old = await StartAsync(_site.Node(1), hasSnapshots, 1);
        await ElectAsync(old.Stream);
        Backup backup = await BackUpAsync(old, "file");
        LogIndex lost = (await AddAsync(old)).Index;
        await old.System.Terminate();

        uint[] ids = [1, 2, 3, 4, 5];
        List<Node> nodes = [await RestoredAsync(1), await RestoredAsync(2), await RestoredAsync(3)];
        await ElectAsync(nodes[0].Stream);
        EntryId first = await AddAsync(nodes[0]);
        await UntilDateHasPassedAsync(new Term(first.Term.Value + 10));
        nodes.Add(await RestoredAsync(4));
        nodes.Add(await StartAsync(_site.Node(5), hasSnapshots, ids));

        await Poll.UntilAsync(() => nodes[3].Stream.GetStatusAsync(), status => status.IsReady);
        EntryId second = await AddAsync(nodes[3]);
        Assert.Equal(first.Term, second.Term);
        foreach (Node node in nodes)
        {
            Assert.Equal(second.Index, await NextAsync(node, first.Index));
            await AssertLostAsync(node, lost);
        }

        async Task<Node> RestoredAsync(uint id)
        {
            ActorSystem system = _site.Node(id);
            await RaftBackup.RestoreAsync(system, [backup.File], new RestoreOptions { Members = Voters(ids) });
            return await StartAsync(system, hasSnapshots, ids);
        }
    }

    [Fact]
    public async Task A_recovery_must_begin_an_epoch()
    {
        Node[] nodes = await Task.WhenAll(((uint[])[1, 2, 3, 4, 5]).Select(id => StartAsync(_site.Node(id), false, 1, 2, 3, 4, 5)));
        await ElectAsync(nodes[4].Stream);
        Backup backup = await BackUpAsync(nodes[4], "file");
        LogIndex end = backup.Last.Index;
        await Poll.UntilAsync(() => nodes[0].Stream.GetStatusAsync(), status => status.LastEntry.Index >= end);
        _site.Network.Filter((from, to, _) => (from is "n1:1" or "n2:1") == (to is "n1:1" or "n2:1"));
        EntryId lost = await AddAsync(nodes[4]);
        await Task.WhenAll(nodes[2..].Select(n => n.System.Terminate()));

        // Restarted, so that they need not wait to give up their leader.
        (nodes[0], nodes[1]) = (await RestartAsync(nodes[0], elect: false), await RestartAsync(nodes[1], elect: false));
        if ((await nodes[1].Stream.GetStatusAsync()).LastEntry.Index > (await nodes[0].Stream.GetStatusAsync()).LastEntry.Index)
        {
            (nodes[0], nodes[1]) = (nodes[1], nodes[0]);
        }

        SurvivorReport sent = new(nodes[1].Stream.NodeId, backup.Last, EntryId.Zero);
        Assert.EndsWith(":gaps", RecoveryWords.Write([sent]), StringComparison.Ordinal);
        Assert.True(RecoveryWords.TryReports(RecoveryWords.Write([sent]), out var reports));
        Assert.IsType<RecoveryForcedHere>(await nodes[0].Stream.ForceRecoveryAsync([new NodeId(1), new NodeId(2)], reports));
        await Poll.UntilAsync(() => nodes[0].Stream.GetStatusAsync(), status => status is { IsReady: true, Membership.Voters.Length: 2 });

        EntryId next = await AddAsync(nodes[0]);
        Assert.Equal(next.Index, await NextAsync(nodes[1], end));
        await AssertLostAsync(nodes[1], lost.Index);
        Backup ofRecovered = await BackUpAsync(nodes[0], "of-recovered");
        await nodes[1].System.Terminate();
        Node node = await RestoreAsync(nodes[0], backup, [lost, next], hasSnapshots: false);
        await RestoreAsync(node, ofRecovered, [lost, next], hasSnapshots: false);
    }

    [Fact]
    public async Task Commands_that_are_held_across_a_gap_must_not_make_a_lost_position_valid()
    {
        Node node = await StartAsync(_site.Node(1), true, 1);
        await ElectAsync(node.Stream);
        LogIndex held = (await AddAsync(node)).Index;
        await node.Typed.HoldLogAsync("outbox", held);
        Backup first = await BackUpAsync(node, "first");
        LogIndex lost = (await AddAsync(node)).Index;

        // From the second restore on, the first gap is only among the held commands of a snapshot.
        node = await RestoreAsync(node, first, [], hasSnapshots: true);
        node = await RestoreAsync(node, await BackUpAsync(node, "second"), [], hasSnapshots: true);
        node = await RestoreAsync(node, await BackUpAsync(node, "third"), [], hasSnapshots: true);

        await AssertLostAsync(node, lost);
        await node.Typed.HoldLogAsync("outbox", held);
        Applied[] all = await node.Typed.ProposeAsync(new Add());
        List<long> read = await node.Typed.SubscribeAsync(held).Take(all.Length - 1).Select(c => c.Index.Value).ToListAsync();
        Assert.Equal(all[1..].Select(a => a.Index), read);
    }

    [Fact]
    public async Task A_new_stream_of_a_restored_catalog_must_begin_in_its_epoch()
    {
        LogIndex catalog = new(1L << 45);
        Node[] nodes = await Task.WhenAll(((uint[])[1, 2]).Select(id => StartAsync(_site.Node(id), true, catalog, [1, 2])));
        await ElectAsync(nodes[0].Stream);

        EntryId first = await AddAsync(nodes[0]);

        Assert.True(first.Index > catalog && Epochs.IsAfterLeap(first.Term));
        Assert.True((await nodes[0].Stream.GetStatusAsync()).Identity.IsGiven);
        Assert.Equal(first.Index, await NextAsync(nodes[1], LogIndex.Zero));
        await AssertLostAsync(nodes[1], new LogIndex(1));
    }

    private static Task<Node> StartAsync(ActorSystem system, bool hasSnapshots, params uint[] ids) =>
        StartAsync(system, hasSnapshots, LogIndex.Zero, ids);

    private static async Task<Node> StartAsync(ActorSystem system, bool hasSnapshots, LogIndex catalog, uint[] ids) =>
        new(system, await RaftStreams.Get(system).StartStreamAsync(new StreamDefinition
        {
            Id = BackupSite.Stream,
            NodeId = RaftStreams.Get(system).Settings.NodeId,
            Members = Voters(ids),
            CatalogIndex = catalog,
            StartsAtDate = Epochs.IsAfterGap(catalog),
            StateMachine = hasSnapshots
                ? TypedStreams.StateMachineOf(system, () => new SavedIds())
                : TypedStreams.StateMachineOf(system, () => new Ids()),
        }));

    private static async Task<Node> RestartAsync(Node node, bool elect = true)
    {
        RaftStreams streams = RaftStreams.Get(node.System);
        await streams.StopAllAsync();
        RaftStream stream = await streams.StartStreamAsync(node.Stream.Definition);
        await (elect ? ElectAsync(stream) : Task.CompletedTask);
        return node with { Stream = stream };
    }

    private static async Task<LogIndex> NextAsync(Node node, LogIndex after)
    {
        using CancellationTokenSource patience = new(TimeSpan.FromSeconds(30));
        return (await node.Typed.SubscribeAsync(after, patience.Token).FirstAsync()).Index;
    }

    private static async Task AssertLostAsync(Node node, LogIndex position)
    {
        LogCompactedException read = await Assert.ThrowsAsync<LogCompactedException>(() => NextAsync(node, position));
        Assert.Contains("was lost", read.Message, StringComparison.Ordinal);
        await Assert.ThrowsAsync<LogCompactedException>(() => node.Typed.HoldLogAsync("reader", position));
    }

    // A real restore takes longer than the 31 ms that each election counts for.
    private static Task UntilDateHasPassedAsync(Term term) =>
        Poll.UntilAsync(() => Epochs.Begin(DateTimeOffset.UtcNow, Term.Zero, LogIndex.Zero) > term.Next);

    private async Task<EntryId> AddAsync(Node node)
    {
        EntryId id = (await node.Typed.ProposeAsync(new Add()))[^1].Id;
        Assert.True(id.Index > _highest.Index && id.Term >= _highest.Term, $"{id} follows {_highest}");
        return _highest = id;
    }

    private async Task<Backup> BackUpAsync(Node node, string name)
    {
        Applied[] state = await node.Typed.ProposeAsync(new Add());
        _highest = state[^1].Id;
        await RaftBackup.WriteAsync(node.System, _site.Folder.File(name));
        return new Backup(_site.Folder.File(name), state);
    }

    /// <summary>Replaces the cluster, and checks the state, the next entry and each position that a reader may have saved.</summary>
    private async Task<Node> RestoreAsync(Node old, Backup backup, List<EntryId> written, bool hasSnapshots)
    {
        EntryId before = _highest;
        await old.System.Terminate();
        await UntilDateHasPassedAsync(before.Term);
        ActorSystem system = _site.Node(1);
        await RaftBackup.RestoreAsync(system, [backup.File], new RestoreOptions { Members = Voters(1) });
        Node node = await StartAsync(system, hasSnapshots, 1);
        foreach (EntryId lost in written.Except(backup.State.Select(a => a.Id)))
        {
            await Assert.ThrowsAsync<LogCompactedException>(() => NextAsync(node, lost.Index));
        }

        Applied[] state = await node.Typed.ProposeAsync(new Add());
        _highest = state[^1].Id;
        written.Add(_highest);
        Assert.Equal(backup.State, state[..^1]);
        Assert.True(_highest.Term > before.Term && _highest.Index > before.Index, $"{_highest} follows {before}");
        Assert.Equal(_highest.Index, await NextAsync(node, backup.Last.Index));
        return node;
    }

    private sealed record Add;

    private sealed record Applied(long Term, long Index)
    {
        public EntryId Id => new(new Term(Term), new LogIndex(Index));
    }

    private sealed record Backup(string File, Applied[] State)
    {
        public EntryId Last => State[^1].Id;
    }

    private sealed record Node(ActorSystem System, RaftStream Stream)
    {
        public RaftStream<Add, Applied[]> Typed => Stream.Typed<Add, Applied[]>(System);
    }

    /// <summary>Its state is the ids of the entries that it has applied.</summary>
    private class Ids : IStateMachine<Add, Applied[]>
    {
        protected Applied[] State { get; set; } = [];

        public Applied[] Apply(Add command) => throw new NotSupportedException();

        public Applied[] Apply(Add command, EntryId id) => State = [.. State, new(id.Term.Value, id.Index.Value)];
    }

    private sealed class SavedIds : Ids, ISnapshotOf<Applied[]>
    {
        public Applied[] Save() => State;

        public void Load(Applied[] state) => State = state;
    }
}
