using System.Collections.Immutable;
using Akka.Actor;
using Akka.Persistence;
using Akka.Persistence.Journal;
using RaftActors.Internal.Members;
using RaftActors.Persistence;
using RaftActors.Tests.Shared;
using static RaftActors.Tests.Operations.Backup.BackupSite;

namespace RaftActors.Tests.Operations.Backup;

/// <summary>What a restore founds, and what it refuses.</summary>
[Trait("Tier", "Quick")]
public sealed class RestoreSpec
{
    [Theory]
    [InlineData(true, false)]
    [InlineData(false, false)]
    [InlineData(true, true)]
    public async Task A_restored_cluster_must_not_mix_with_an_old_node_of_the_same_id_and_address(bool hasSnapshots, bool isSecondRestore)
    {
        await using BackupSite site = new();
        var old = await site.ClusterAsync(Voters(1, 2, 3), () => new Ledger(hasSnapshots));
        await WriteAsync(old[0].Stream, "kept");
        await RaftBackup.WriteAsync(old[0].System, site.File);
        if (isSecondRestore)
        {
            await Task.WhenAll(old.Select(n => n.System.Terminate()));
            old = await site.ClusterAsync(Voters(1, 2, 3), () => new Ledger(hasSnapshots), new RestoreOptions());
        }

        // Node 3 has the longest log and the highest term, and keeps sending as the leader.
        await WriteAsync(old[0].Stream, "mistake");
        Assert.IsType<LeadershipTransferred>(await old[0].Stream.TransferLeadershipAsync(new NodeId(3)));
        await ReadAsync(old[2].Stream);
        await Task.WhenAll(old[0].System.Terminate(), old[1].System.Terminate());

        RestoreOptions options = new() { Members = Voters(1, 2, 3), Label = isSecondRestore ? "second" : null };
        var restored = await site.ClusterAsync(Voters(1, 2), () => new Ledger(hasSnapshots), options);
        await WriteAsync(restored[0].Stream, "new");

        int framesOfOldNode = 0;
        site.Network.Filter((from, _, _) => from != "n3:1" || Interlocked.Increment(ref framesOfOldNode) > 0);
        await Poll.UntilAsync(() => Volatile.Read(ref framesOfOldNode) >= 20);
        Assert.NotEqual((await old[2].Stream.GetStatusAsync()).Identity, (await restored[0].Stream.GetStatusAsync()).Identity);
        Assert.Equal(["kept@3", "new@3"], await ReadAsync(restored[1].Stream));
        Assert.Equal(["kept@3", "mistake@3"], await ReadAsync(old[2].Stream, ReadConsistency.Stale));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_member_that_was_not_restored_must_catch_up_from_the_others(bool hasSnapshots)
    {
        await using BackupSite site = new();
        await BackUpAsync(site, hasSnapshots);
        await site.ClusterAsync(Voters(1, 2), () => new Ledger(hasSnapshots), new RestoreOptions { Members = Voters(1, 2, 3) });

        RaftStream forgotten = await StartAsync(site.Node(3), Voters(1, 2, 3), () => new Ledger(hasSnapshots));

        await Poll.UntilAsync(() => forgotten.GetStatusAsync(), s => s.IsReady);
        Assert.Equal(["kept@3"], await ReadAsync(forgotten));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task After_an_interrupted_restore_no_stream_must_start_until_it_is_repeated(bool hasSnapshots)
    {
        await using BackupSite site = new();
        StreamId second = await BackUpAsync(site, hasSnapshots);
        ActorSystem system = site.Node(1, "raft-actors.nodes { 1 = \"n1:1\" }");
        using CancellationTokenSource interrupt = new();
        Inline atSecond = new(progress =>
        {
            if (progress.Stream.Id == second)
            {
                interrupt.Cancel();
            }
        });

        await Assert.ThrowsAnyAsync<OperationCanceledException>(
            () => RaftBackup.RestoreAsync(system, [site.File], null, atSecond, interrupt.Token));

        foreach (StreamId id in (StreamId[])[BackupSite.Stream, second])
        {
            await Assert.ThrowsAsync<StreamStartException>(() => StartAsync(system, Voters(1), () => new Ledger(hasSnapshots), id));
            await RaftStreams.Get(system).StopAllAsync();
        }

        await RaftBackup.RestoreAsync(system, [site.File, site.File]);
        Assert.Equal(["kept@3"], await ReadAsync(await StartAsync(system, Voters(1), () => new Ledger(hasSnapshots))));
        Assert.Equal(["second@3"], await ReadAsync(await StartAsync(system, Voters(1), () => new Ledger(hasSnapshots), second)));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_restore_that_has_released_only_some_streams_must_be_completed_and_keep_their_writes(bool hasSnapshots)
    {
        await using BackupSite site = new();
        StreamId second = await BackUpAsync(site, hasSnapshots);
        ActorSystem system = site.Node(1, $$"""
            raft-actors.nodes { 1 = "n1:1" }
            akka.persistence.journal.inmem.class = "{{typeof(FailingRelease).AssemblyQualifiedName}}"
            """);
        await RefusedAsync<BackupException>(FailingRelease.Reason, () => RaftBackup.RestoreAsync(system, [site.File]));
        await WriteAsync(await StartAsync(system, Voters(1), () => new Ledger(hasSnapshots)), "since");
        await Assert.ThrowsAsync<StreamStartException>(() => StartAsync(system, Voters(1), () => new Ledger(hasSnapshots), second));
        await RaftStreams.Get(system).StopAllAsync();

        await RefusedAsync<BackupException>(
            "is not empty", () => RaftBackup.RestoreAsync(system, [site.File], new RestoreOptions { Label = "another" }));
        await RaftBackup.RestoreAsync(system, [site.File]);

        await RefusedAsync<BackupException>("is not empty", () => RaftBackup.RestoreAsync(system, [site.File]));
        Assert.Equal(["kept@3", "since@3"], await ReadAsync(await StartAsync(system, Voters(1), () => new Ledger(hasSnapshots))));
        Assert.Equal(["second@3"], await ReadAsync(await StartAsync(system, Voters(1), () => new Ledger(hasSnapshots), second)));
    }

    [Fact]
    public async Task Storage_with_data_must_be_refused_and_stay_as_it_is()
    {
        await using BackupSite site = new();
        StreamId second = await BackUpAsync(site, hasSnapshots: true);
        ActorSystem system = site.Node(1, "raft-actors.nodes { 1 = \"n1:1\" }");
        await WriteAsync(await StartAsync(system, Voters(1), () => new Ledger(true), second), "own");

        await RefusedAsync<BackupException>("runs in this actor system", () => RaftBackup.RestoreAsync(system, [site.File]));
        await RaftStreams.Get(system).StopAllAsync();
        await RefusedAsync<BackupException>("is not empty", () => RaftBackup.RestoreAsync(system, [site.File]));

        Assert.Equal(["own@3"], await ReadAsync(await StartAsync(system, Voters(1), () => new Ledger(true), second)));
        Assert.Empty(await ReadAsync(await StartAsync(system, Voters(1), () => new Ledger(true))));
    }

    [Fact]
    public async Task A_truncated_file_and_impossible_options_must_change_nothing()
    {
        await using BackupSite site = new();
        await BackUpAsync(site, hasSnapshots: true);
        string truncated = site.Folder.File("truncated");
        await File.WriteAllBytesAsync(truncated, (await File.ReadAllBytesAsync(site.File))[..^1]);
        ActorSystem system = site.Node(1, "raft-actors.nodes { 1 = \"n1:1\" }");
        ActorSystem joining = site.Node(2, "raft-actors { join = on, nodes { 2 = \"n2:1\" } }");

        await RefusedAsync<BackupException>("is truncated", () => RaftBackup.RestoreAsync(system, [truncated]));
        await RefusedAsync<RaftConfigurationException>("must be off", () => RaftBackup.RestoreAsync(joining, [site.File]));
        await RefusedAsync<RaftConfigurationException>(
            "must contain this node", () => RaftBackup.RestoreAsync(system, [site.File], new RestoreOptions { Members = Voters(2) }));

        Assert.Empty(await ReadAsync(await StartAsync(system, Voters(1), () => new Ledger(true))));
    }

    [Fact]
    public async Task A_configured_stream_must_get_its_configured_kinds_and_any_other_all_nodes_as_voters()
    {
        await using BackupSite site = new();
        StreamId second = await BackUpAsync(site, hasSnapshots: false);
        ActorSystem system = site.Node(1, """
            raft-actors.nodes { 1 = "n1:1", 2 = "n2:1" }
            raft-actors.streams = [ { id = 7, state-machine = "RaftActors.ChainedHashStateMachine, RaftActors", members.2.kind = learner } ]
            """);

        await RaftBackup.RestoreAsync(system, [site.File]);

        RaftStream other = await StartAsync(system, Voters(1), () => new Ledger(false), second);
        Assert.Equal("voters 1,2", (await other.GetStatusAsync()).Membership.ToString());
        await Poll.UntilAsync(
            () => RaftStreams.Get(system).GetStatusAsync(), all => all[0].Membership.ToString() == "voters 1 learners 2");
    }

    private static async Task RefusedAsync<T>(string text, Func<Task> restore)
        where T : Exception => Assert.Contains(text, (await Assert.ThrowsAsync<T>(restore)).Message, StringComparison.Ordinal);

    /// <summary>Backs up two streams, and returns the second.</summary>
    private static async Task<StreamId> BackUpAsync(BackupSite site, bool hasSnapshots)
    {
        (ActorSystem system, RaftStream first) = (await site.ClusterAsync(Voters(5), () => new Ledger(hasSnapshots)))[0];
        RaftStream second = await StartAsync(system, Voters(5), () => new Ledger(hasSnapshots), new StreamId(8));
        await WriteAsync(first, "kept");
        await WriteAsync(second, "second");
        await RaftBackup.WriteAsync(system, site.File);
        return second.Id;
    }

    /// <summary>Fails the first write that would release the second stream.</summary>
    public sealed class FailingRelease : MemoryJournal
    {
        public const string Reason = "the power is off";

        private int _releases;

        protected override Task<IImmutableList<Exception>> WriteMessagesAsync(
            IEnumerable<AtomicWrite> messages, CancellationToken cancellationToken)
        {
            AtomicWrite[] writes = [.. messages];
            bool releases = writes.SelectMany(write => (IEnumerable<IPersistentRepresentation>)write.Payload)
                .Any(e => e.Payload is JournaledTermState { State.Committed.Value: > 0 }
                    && PersistenceIds.StreamOf(e.PersistenceId) != BackupSite.Stream);
            return releases && ++_releases == 1
                ? Task.FromException<IImmutableList<Exception>>(new IOException(Reason))
                : base.WriteMessagesAsync(writes, cancellationToken);
        }
    }
}
