using System.Collections.Concurrent;
using Akka.Actor;
using RaftActors.Administration;
using RaftActors.Internal.Members;
using RaftActors.Internal.Members.Snapshots;
using RaftActors.Internal.Operations.Backup;
using RaftActors.Internal.Operations.Bootstrap;
using RaftActors.Tests.Shared;
using static RaftActors.Tests.Operations.Backup.BackupSite;

namespace RaftActors.Tests.Operations.Backup;

/// <summary>What a backup holds, and how a node produces it.</summary>
[Trait("Tier", "Quick")]
public sealed class BackupSpec
{
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_followers_backup_under_load_must_restore_writes_sessions_versions_and_skips_to_other_members(bool hasSnapshots)
    {
        await using BackupSite site = new();
        RaftStream leader = (await site.ClusterAsync(Voters(1), () => new Ledger(hasSnapshots)))[0].Stream;
        LogIndex poison = (await WriteAsync(leader, "first")).Index.Next;
        await leader.ProposeAsync("poison"u8.ToArray());
        await Poll.UntilAsync(() => leader.SkipEntryAsync(poison, confirm: true), answer => answer.Outcome == RepairOutcome.Done);
        await Poll.UntilAsync(() => leader.GetStatusAsync(), s => s.IsReady && s.AppliedIndex > poison);
        ActorSystem follower = site.Node(2);
        await StartAsync(follower, [], () => new Ledger(hasSnapshots));
        Assert.IsType<MembershipCommitted>(await leader.AddMemberAsync(Voters(2)[0]));
        SessionSerial once = new((await leader.OpenSessionAsync()).Id, 1);
        ProposalCommitted first = await WriteAsync(leader, "once", once);

        ConcurrentQueue<string> acknowledged = new();
        using CancellationTokenSource stop = new();
        Task load = Task.Run(async () =>
        {
            for (int i = 0; !stop.IsCancellationRequested; i++)
            {
                await WriteAsync(leader, $"w{i}");
                acknowledged.Enqueue($"w{i}@3");
            }
        });
        await Poll.UntilAsync(() => acknowledged.Count >= 20);
        string[] before = ["first@3", "once@3", .. acknowledged.ToArray()];
        StreamBackup backup = Assert.Single(await RaftBackup.WriteAsync(follower, site.File));
        await stop.CancelAsync();
        await load;

        Assert.Equal(("ledger", 3), (backup.Name, backup.EffectiveVersion));
        Assert.Equal(hasSnapshots ? backup.LastIndex : LogIndex.Zero, backup.SnapshotIndex);
        var restored = await site.ClusterAsync(Voters(8, 9), () => new Ledger(hasSnapshots), new RestoreOptions());
        ProposalCommitted again = await WriteAsync(restored[0].Stream, "once", once);
        Assert.Equal(first.Result.ToArray(), again.Result.ToArray());
        Assert.True((await WriteAsync(restored[0].Stream, "new")).Index > backup.LastIndex);

        // A member that joins later gets the restored data too.
        RaftStream added = await StartAsync(site.Node(10), [], () => new Ledger(hasSnapshots));
        Assert.IsType<MembershipCommitted>(await restored[0].Stream.AddMemberAsync(Voters(10)[0]));
        foreach (RaftStream member in restored.Select(n => n.Stream).Append(added))
        {
            string[] lines = await ReadAsync(member);
            Assert.Equal(before, lines[..before.Length]);
            Assert.Equal("new@3", lines[^1]);
            Assert.Single(lines, "once@3");
            await Poll.UntilAsync(() => member.GetStatusAsync(), s => s.Membership.ToString() == "voters 8,9,10");
        }
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task The_log_must_take_the_place_of_a_new_snapshot_only_when_the_state_cannot_be_saved(bool isLarge)
    {
        await using BackupSite site = new();
        Ledger machine = new(hasSnapshots: true);
        (ActorSystem system, RaftStream stream) = (await site.ClusterAsync(Voters(1), () => machine))[0];
        for (int i = 0; isLarge && i < 6; i++)
        {
            await WriteAsync(stream, new string('x', 3 << 20));
        }

        await WriteAsync(stream, "a");
        SnapshotCompleted snapshot = Assert.IsType<SnapshotCompleted>(await stream.TakeSnapshotAsync());
        ProposalCommitted last = await WriteAsync(stream, "b");
        machine.FailsToSave = !isLarge;

        StreamBackup backup = Assert.Single(await RaftBackup.WriteAsync(system, site.File));

        Assert.Equal((isLarge ? last.Index : snapshot.Index, last.Index), (backup.SnapshotIndex, backup.LastIndex));
        var restored = await site.ClusterAsync(Voters(2), () => new Ledger(true), new RestoreOptions());
        Assert.Equal(["a@3", "b@3"], (await ReadAsync(restored[0].Stream))[(isLarge ? 6 : 0)..]);
    }

    [Fact]
    public async Task A_log_forwarder_must_get_the_entries_again_that_it_had_not_released()
    {
        await using BackupSite site = new();
        Forwarder forwarder = new();
        (ActorSystem system, RaftStream stream) = (await site.ClusterAsync(Voters(1), () => forwarder))[0];
        forwarder.Released = (await WriteAsync(stream, "released")).Index;
        await WriteAsync(stream, "needed");
        await RaftBackup.WriteAsync(system, site.File);

        Forwarder restored = new();
        RaftStream member = (await site.ClusterAsync(Voters(2), () => restored, new RestoreOptions()))[0].Stream;

        Assert.Equal(["needed@3"], await ReadAsync(member));
        Assert.Equal(forwarder.Released, restored.Released);
    }

    [Fact]
    public async Task Entries_that_a_later_leader_replaced_must_be_left_out()
    {
        await using BackupSite site = new();
        ActorSystem system = site.Node(1);
        RaftStreams streams = RaftStreams.Get(system);
        IActorRef journal = system.ActorOf(OfflineJournal.Props(
            BackupSite.Stream, new NodeId(1), (streams.Environment.JournalPlugin, streams.Environment.SnapshotPlugin),
            streams.Settings.StreamDefaults, (reason, cause) => new IOException(reason, cause)));
        RaftEvent[] events = [Batch(1, 1, "abXX"), Batch(2, 4, "YY"), Batch(3, 3, "cdZ"), Batch(4, 5, "ef"), Batch(5, 6, "GH")];
        await journal.Ask<OfflineJournal.Contents>(new OfflineJournal.Inspect());
        await journal.Ask<Akka.Done>(new OfflineJournal.Write(events));

        string id = PersistenceIds.Of(BackupSite.Stream, new NodeId(1));
        using CommittedLog log = new(system, streams.Environment.JournalPlugin, id, new LogIndex(1), new LogIndex(5));
        await BackupFile.SaveAsync(site.File, async (to, token) =>
        {
            BackupWriter writer = new(to, token);
            await log.ScanAsync(token);
            await writer.BeginStreamAsync(
                new StreamBackup { LastIndex = log.Last, Term = new Term(5), Bytes = log.Bytes, TakenAt = DateTimeOffset.UnixEpoch });
            await log.CopyAsync(writer, token);
            await writer.EndAsync();
        }, null, default);

        ActorSystem target = site.Node(2);
        await RaftBackup.RestoreAsync(target, [site.File], new RestoreOptions { Members = Voters(2) });
        RaftStream restored = await StartAsync(target, Voters(2), () => new Ledger(false), default(StreamId));
        Assert.Equal(["a@0", "b@0", "c@0", "d@0", "e@0"], await ReadAsync(restored));

        static EntriesAppended Batch(long term, long first, string commands) => new(EntryBatch.Create(
            new Term(term), new LogIndex(first), [.. commands.Select(c => new ProposedEntry(EntryKind.Normal, new[] { (byte)c }))]));
    }

    [Fact]
    public async Task A_slow_download_must_keep_its_snapshot_and_an_abandoned_one_must_release_it()
    {
        await using BackupSite site = new();
        const string Forgetful = "raft-actors.stream-defaults { snapshot-reserved-entries = 0, snapshot-reserved-bytes = 0 }";
        (ActorSystem system, RaftStream stream) = (await site.ClusterAsync(Voters(1), () => new Ledger(true), hocon: Forgetful))[0];
        for (int i = 0; i < 4; i++)
        {
            await WriteAsync(stream, new string('x', 3 << 20));
        }

        RaftStreams streams = RaftStreams.Get(system);
        SnapshotStorage storage = SnapshotStorage.Of(stream.Link, streams.Environment, system).Value;
        (string id, MemoryStream file) = await BeginAsync();
        LogIndex newest = await SnapshotTwiceAsync();
        AdminReply reply;
        do
        {
            reply = await ReadSomeAsync(id, file);
        }
        while (reply.Lines[1] != BackupRequests.Last);
        await AskAsync($"backup end {id}");
        file.Position = 0;
        Assert.True(Assert.Single(await new BackupReader(file, "download", null).ReadToEndAsync(default)).LastIndex < newest);
        await Poll.UntilAsync(async () => await storage.NewestBelowAsync(newest) == LogIndex.Zero);

        streams.Backups.Downloads.IdleTimeout = TimeSpan.FromSeconds(2);
        (id, file) = await BeginAsync();
        newest = await SnapshotTwiceAsync();
        await Poll.UntilAsync(async () => await storage.NewestBelowAsync(newest) == LogIndex.Zero);
        Assert.Contains("nobody read it", (await AskAsync($"backup read {id} 1")).Lines[0], StringComparison.Ordinal);

        Task<AdminReply> AskAsync(string verb) => streams.Supervisor.Ask<AdminReply>(new AdminRequest(verb));

        async Task<AdminReply> ReadSomeAsync(string backup, MemoryStream to)
        {
            AdminReply part = await AskAsync($"backup read {backup} 100000");
            Assert.True(part.Accepted, part.Lines[0]);
            to.Write(part.Data.Span);
            return part;
        }

        async Task<(string, MemoryStream)> BeginAsync()
        {
            (string backup, MemoryStream to) = ((await AskAsync("backup begin cluster")).Lines[0], new MemoryStream());
            await Poll.UntilAsync(() => ReadSomeAsync(backup, to), _ => to.Length > 1000);
            return (backup, to);
        }

        async Task<LogIndex> SnapshotTwiceAsync()
        {
            await WriteAsync(stream, "a");
            await stream.TakeSnapshotAsync();
            await WriteAsync(stream, "b");
            return Assert.IsType<SnapshotCompleted>(await stream.TakeSnapshotAsync()).Index;
        }
    }

    [Fact]
    public async Task A_node_must_refuse_more_than_four_downloads_and_malformed_requests()
    {
        await using BackupSite site = new();
        IActorRef node = RaftStreams.Get((await site.ClusterAsync(Voters(1), () => new Ledger(true)))[0].System).Supervisor;
        foreach (string verb in (string[])["backup", "backup begin x", "backup begin 99", "backup begin ", "backup read nothing 10"])
        {
            Assert.False((await node.Ask<AdminReply>(new AdminRequest(verb))).Accepted, verb);
        }

        AdminReply[] begun = await Task.WhenAll(Enumerable.Range(0, 5).Select(_ => BeginAsync()));

        Assert.Contains("4 backups are running", Assert.Single(begun, r => !r.Accepted).Lines[0], StringComparison.Ordinal);
        await node.Ask<AdminReply>(new AdminRequest($"backup end {begun[0].Lines[0]}"));
        Assert.True((await BeginAsync()).Accepted);

        Task<AdminReply> BeginAsync() => node.Ask<AdminReply>(new AdminRequest("backup begin cluster"));
    }

    [Fact]
    public async Task An_interrupted_backup_must_leave_no_file_and_keep_the_previous_one()
    {
        await using BackupSite site = new();
        (ActorSystem system, RaftStream stream) = (await site.ClusterAsync(Voters(1), () => new Ledger(true)))[0];
        await RaftBackup.WriteAsync(system, site.File);
        byte[] previous = await File.ReadAllBytesAsync(site.File);
        await WriteAsync(stream, new string('x', 2 << 20));
        using CancellationTokenSource interrupt = new();
        Inline midway = new(progress =>
        {
            if (progress.Bytes > 0)
            {
                interrupt.Cancel();
            }
        });

        await Assert.ThrowsAnyAsync<OperationCanceledException>(
            () => RaftBackup.WriteAsync(system, site.File, null, midway, interrupt.Token));

        Assert.Equal([site.File], Directory.GetFiles(site.Folder.Path));
        Assert.Equal(previous, await File.ReadAllBytesAsync(site.File));
    }

    [Fact]
    public async Task A_member_without_a_quorum_must_refuse_because_it_may_lack_acknowledged_writes()
    {
        await using BackupSite site = new();
        var nodes = await site.ClusterAsync(Voters(1, 2), () => new Ledger(true), hocon: "raft-actors.stream-defaults.client-timeout = 1s");
        await nodes[0].System.Terminate();

        BackupException refused = await Assert.ThrowsAsync<BackupException>(() => RaftBackup.WriteAsync(nodes[1].System, site.File));

        Assert.Contains("cannot confirm that it has every acknowledged write", refused.Message, StringComparison.Ordinal);
        Assert.Empty(Directory.GetFiles(site.Folder.Path));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_backup_that_waits_for_a_quorum_must_end_when_its_stream_is_stopped(bool isOfCluster)
    {
        await using BackupSite site = new();
        ActorSystem node = site.Node(1, "raft-actors.stream-defaults { client-timeout = 1m, stop-timeout = 100ms }");
        await StartAsync(node, Voters(1, 2), () => new Ledger(true));
        Task backup = RaftBackup.WriteAsync(node, site.File, isOfCluster ? null : [BackupSite.Stream]);
        await Poll.UntilAsync(() => RaftStreams.Get(node).GetStream(BackupSite.Stream).Link.Gate.OpenRequests > 0);

        await RaftStreams.Get(node).StopAllAsync();

        BackupException ended = await Assert.ThrowsAsync<BackupException>(() => backup.WaitAsync(TimeSpan.FromSeconds(30)));

        // A backup of the cluster first asks for the status, so the stop may also come before its copy begins.
        Assert.Matches(isOfCluster ? "cannot be backed up|no stream to back up" : "has been stopped on this node", ended.Message);
        Assert.Empty(Directory.GetFiles(site.Folder.Path));
    }

    [Fact]
    public async Task A_log_only_member_must_refuse()
    {
        await using BackupSite site = new();
        var nodes = await site.ClusterAsync([Voters(1)[0], Voters(2)[0] with { Kind = MemberKind.LogOnly }], () => new Ledger(true));

        BackupException refused = await Assert.ThrowsAsync<BackupException>(() => RaftBackup.WriteAsync(nodes[1].System, site.File));

        Assert.Contains("log-only", refused.Message, StringComparison.Ordinal);
    }

    private sealed class Forwarder() : Ledger(hasSnapshots: true), ILogForwarder
    {
        public LogIndex Released { get; set; }

        public LogIndex SnapshotUpTo(LogIndex applied) => Released;

        public void OnBeginBehind(LogIndex index) => Released = index;

        Task IStateMachine.SaveSnapshotAsync(Stream destination, CancellationToken cancellationToken) => Task.CompletedTask;
    }
}
