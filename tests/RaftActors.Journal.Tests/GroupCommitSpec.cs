using System.Text;
using Akka.Actor;
using Akka.Configuration;
using RaftActors.Journal.Wal;
using RaftActors.Protocol;

namespace RaftActors.Journal.Tests;

/// <summary>The writes of many streams share a sync and a confirmation, but not their outcome. The test is the journal's actor.</summary>
[Trait("Tier", "Quick")]
public sealed class GroupCommitSpec() : PluginContractSpec(Config.Empty), IAsyncLifetime
{
    private const int MaxWriteBytes = 1000;
    private const int MaxRoundBytes = 2000;

    private readonly FaultyFiles _files = new();
    private readonly Group _group = new();
    private WriteAheadLog _log = null!;
    private GroupCommit _commit = null!;

    private TestFolder Files { get; } = new();

    public async Task InitializeAsync()
    {
        _log = await Files.OpenAsync(_files);
        _commit = new GroupCommit(TestActor, new EventEncoder((ExtendedActorSystem)Sys, null, MaxWriteBytes), MaxRoundBytes, _log.Append);
    }

    public async Task DisposeAsync()
    {
        _files.SyncGate.Set();
        await _log.DisposeAsync();
        Files.Dispose();
    }

    [Fact]
    public async Task Ready_streams_must_share_one_sync_and_one_confirmation()
    {
        Write[] writes = [.. Enumerable.Range(0, 50).Select(n => _group.Add($"s{n}", 1, "a", "b"))];
        long before = _log.Syncs;

        _commit.Begin(_group);
        GroupCommit.Round round = ExpectMsg<GroupCommit.Round>();
        Assert.All(writes, write => Assert.Empty(write.Outcomes));
        _commit.End(round);

        Assert.All(writes, write => Assert.Equal(["written"], write.Outcomes));
        Assert.Equal((1, 1), (_log.Syncs - before, _group.Releases));
        Assert.Equal([(1, "a"), (2, "b")], await TestFolder.ReadAsync(_log, "s49"));
    }

    [Fact]
    public void What_does_not_fit_or_comes_later_must_be_the_next_round_without_a_message()
    {
        Write[] writes = [.. Enumerable.Range(0, 3).Select(n => _group.Add($"s{n}", 1, new string('x', MaxWriteBytes)))];
        _commit.Begin(_group);
        Write late = _group.Add("late", 1, "a");

        EndRound();
        Assert.Equal([1, 1, 0, 0], writes.Append(late).Select(write => write.Outcomes.Count));
        Assert.Equal(0, _group.Releases);
        EndRound();
        Assert.All(writes.Append(late), write => Assert.Equal(["written"], write.Outcomes));
    }

    [Fact]
    public async Task A_write_that_is_rejected_or_refused_must_not_concern_the_others()
    {
        await TestFolder.WriteAsync(_log, "twice", 1);
        Write large = _group.Add("large", 1, "a", new string('x', MaxWriteBytes));
        Write twice = _group.Add("twice", 1, "a");
        Write good = _group.Add("good", 1, "a");

        _commit.Begin(_group);
        EndRound();

        Assert.Equal(["rejected JournalException"], large.Outcomes);
        Assert.Equal(["failed JournalException"], twice.Outcomes);
        Assert.Equal(["written"], good.Outcomes);
        Assert.Equal(0, await _log.HighestAsync("large"));
    }

    [Fact]
    public void A_failed_sync_must_fail_its_round_and_every_later_one()
    {
        _files.FailSync = true;
        Write[] writes = [_group.Add("a", 1, "a"), _group.Add("b", 1, "b")];
        _commit.Begin(_group);
        GroupCommit.Round failed = ExpectMsg<GroupCommit.Round>();
        _files.FailSync = false;
        Write later = _group.Add("c", 1, "c");

        _commit.End(failed);
        EndRound();

        Assert.All(writes.Append(later), write => Assert.Equal(["failed JournalFailedException"], write.Outcomes));
    }

    [Fact]
    public async Task Writes_that_hang_must_fail_and_their_stream_must_find_them_when_it_restarts()
    {
        _files.SyncGate.Reset();
        Write hanging = _group.Add("a", 1, "a");
        _commit.Begin(_group);
        Write behind = _group.Add("b", 1, "b");

        _commit.FailOverdue(TimeSpan.FromDays(1), "folder");
        Assert.Empty(hanging.Outcomes);
        _commit.FailOverdue(TimeSpan.FromTicks(-1), "folder");
        _commit.FailOverdue(TimeSpan.FromTicks(-1), "folder");
        Task<long> highest = _log.HighestAsync("a");
        Assert.False(highest.IsCompleted);
        _files.SyncGate.Set();
        EndRound();
        EndRound();

        Assert.All([hanging, behind], write => Assert.Equal(["failed TimeoutException"], write.Outcomes));
        Assert.Equal(1, await highest);
    }

    private void EndRound() => _commit.End(ExpectMsg<GroupCommit.Round>());

    private sealed class Group : IWriteGroup
    {
        private readonly Queue<Write> _ready = new();

        public int Releases { get; private set; }

        public Write Add(string id, long first, params string[] events)
        {
            Write write = new(id, first, [.. events.Select(Encoding.UTF8.GetBytes)]);
            _ready.Enqueue(write);
            return write;
        }

        public IWriteGroup.IWrite? Take() => _ready.TryDequeue(out Write? write) ? write : null;

        public void Release() => Releases++;
    }

    private sealed record Write(string PersistenceId, long FirstSequenceNr, IReadOnlyList<object> Events) : IWriteGroup.IWrite
    {
        public List<string> Outcomes { get; } = [];

        public string Writer => "writer";

        public void Written() => Outcomes.Add("written");

        public void Failed(Exception cause, bool isRejected) =>
            Outcomes.Add($"{(isRejected ? "rejected" : "failed")} {cause.GetType().Name}");
    }
}
