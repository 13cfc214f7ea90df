using System.Text.RegularExpressions;
using RaftActors.Internal.Diagnostics;
using RaftActors.Internal.Operations.Nodes;

namespace RaftActors.Tests.Compatibility;

/// <summary>Statuses and operators' answers as release 0.4.0 writes them. The samples have single quotes in place of double ones.</summary>
[Trait("Tier", "Quick")]
public sealed class OperatorJsonSpec
{
    private const string Status =
        @"{'stream_id':7,'stream':'\u003Ccaf\u00E9\u003E','node_id':1,'role':'precandidate','term':5,'voted_for':2,'leader':3,"
        + "'leader_since':'2026-03-04T03:06:07Z','health':'slow-disk','health_reason':'why','failure':null,'ready':true,"
        + "'lease_valid':false,'read_only':true,'commit':90,'commit_term':4,'generation':6,'generation_origin':8,'applied':80,'durable':95,"
        + "'last_index':99,'last_term':3,'snapshot_index':50,'state_hash':'ffffffffffffffff','incarnation':'00000000000000ab',"
        + "'identity':'none','lost_journal':false,'sessions':11,'verified_index':70,'state_machine_version':13,'effective_version':12,"
        + "'rollback_possible':true,'finalization_waits_for':'node 2','log_format':2,'membership':{'voters':[1,2],'outgoing':[],"
        + "'learners':[3],'loggers':[2],'commit_quorum':2,'election_quorum':2,'required_groups':[9],'excluded':[],'groups':{'1':9}},"
        + "'peers':[{'node_id':2,'match':60,'next':61,'state':'Probing','reachable':true}],'queues':{'open_requests':1,"
        + "'waiting_for_leader':2,'forwarded':3,'waiters':4,'apply':5,'journal_writes':6,'journal_bytes':7,'journal_write_ms':1.235,"
        + "'reads':8},'timer_lag_ms':2,'process_memory_bytes':1,'managed_memory_bytes':1}";

    private static readonly StreamMembership Members = new(
        [
            new(new NodeId(1), MemberKind.Voter, "a:1") { Group = 9, Priority = 4 },
            new(new NodeId(2), MemberKind.LogOnly, "b:1"),
            new(new NodeId(3), MemberKind.Learner, "c:1"),
        ],
        quorum: new QuorumRule { RequiredGroups = [9] });

    private static readonly (object Answer, string Json)[] Answers =
    [
        (new MembershipCommitted(Members, new LogIndex(9)),
            $"{{'outcome':'done','index':9,'membership':'{Members}','members':["
            + "{'node_id':1,'kind':'voter','address':'a:1','priority':4,'group':9},"
            + "{'node_id':2,'kind':'log-only','address':'b:1','priority':0,'group':0},"
            + "{'node_id':3,'kind':'learner','address':'c:1','priority':0,'group':0}],"
            + "'commit_quorum':0,'election_quorum':0,'required_groups':[9]}"),
        (new MembershipNotChanged(ChangeRefusal.NotLeader, "r", new NodeId(2), "b:1"),
            "{'outcome':'refused','refusal':'NotLeader','reason':'r','leader':2,'leader_address':'b:1'}"),
        (new MembershipOutcomeUnknown("r"), "{'outcome':'unknown','reason':'r'}"),
        (new LeadershipTransferred(new NodeId(2), new Term(3)), "{'outcome':'done','leader':2,'term':3}"),
        (new LeadershipNotTransferred(TransferOutcome.NotLeader, "r", NodeId.None, null),
            "{'outcome':'refused','refusal':'NotLeader','reason':'r','leader':0,'leader_address':null}"),
        (new SnapshotCompleted(new LogIndex(4)), "{'outcome':'done','index':4}"),
        (new SnapshotFailed("r"), "{'outcome':'refused','reason':'r'}"),
        (new SnapshotFailed("r") { IsNothingNew = true }, "{'outcome':'refused','reason':'r','nothing_new':true}"),
        (new LogTruncated(new LogIndex(4)), "{'outcome':'done','first_kept':4}"),
        (new LogNotTruncated("r", new LogIndex(4)), "{'outcome':'refused','reason':'r','highest':4}"),
        (new RecoveryForcedHere(new Generation(1, new NodeId(2)), new EntryId(new Term(3), new LogIndex(4))),
            "{'outcome':'done','generation':1,'generation_origin':2,'base_term':3,'base_index':4}"),
        (new RecoveryNotForced("r"), "{'outcome':'refused','reason':'r'}"),
        (new RecoveryOutcomeUnknown("r"), "{'outcome':'unknown','reason':'r'}"),
        (new RepairAnswer(RepairOutcome.Unconfirmed, "r") { Entry = "e", Confirmation = "c", LeaderAddress = "b:1" },
            "{'outcome':'unconfirmed','reason':'r','entry':'e','confirm':'c','refusal':'NotLeader','leader_address':'b:1'}"),
    ];

    [Fact]
    public void Status_must_be_written_as_released()
    {
        string line = StreamStatusJson.Write(new StreamStatus
        {
            Stream = new StreamId(7),
            Name = "<caf\u00e9>",
            Node = new NodeId(1),
            Role = Role.PreCandidate,
            Term = new Term(5),
            VotedFor = new NodeId(2),
            Leader = new NodeId(3),
            LeaderSince = new DateTimeOffset(2026, 3, 4, 5, 6, 7, 890, TimeSpan.FromHours(2)),
            Health = StreamHealth.SlowDisk,
            HealthReason = "why",
            IsReady = true,
            IsReadOnly = true,
            CommitIndex = new LogIndex(90),
            CommitTerm = new Term(4),
            Generation = new Generation(6, new NodeId(8)),
            AppliedIndex = new LogIndex(80),
            DurableIndex = new LogIndex(95),
            LastEntry = new EntryId(new Term(3), new LogIndex(99)),
            SnapshotIndex = new LogIndex(50),
            StateHash = ulong.MaxValue,
            Incarnation = 0xab,
            Sessions = 11,
            VerifiedIndex = new LogIndex(70),
            StateMachineVersion = 13,
            EffectiveVersion = 12,
            IsRollbackPossible = true,
            FinalizationWaitsFor = "node 2",
            Membership = Members,
            Peers = [new(new NodeId(2), new LogIndex(60), new LogIndex(61), "Probing", true)],
            Queues = new()
            {
                OpenRequests = 1,
                WaitingForLeader = 2,
                Forwarded = 3,
                Waiters = 4,
                ApplyQueue = 5,
                JournalWrites = 6,
                JournalBytes = 7,
                JournalWriteTime = TimeSpan.FromTicks(12_346),
                Reads = 8,
            },
            TimerLag = TimeSpan.FromTicks(20_100),
        });

        Assert.Equal(Quoted(Status), Regex.Replace(line, "(?<=memory_bytes\":)[1-9][0-9]*", "1"));
    }

    [Fact]
    public void Health_must_be_written_as_released()
    {
        IEnumerable<string> words = Enum.GetValues<StreamHealth>()
            .Select(health => StreamStatusJson.Write(new StreamStatus { Stream = new StreamId(1), Node = new NodeId(1), Health = health }))
            .Select(line => Regex.Match(line, Quoted("'leader_since':null,'health':'(.*?)'")).Groups[1].Value);

        Assert.Equal(
            "starting healthy noleader failed stopped catching-up removed slow-disk conflict needs-upgrade diverged disputed "
            + "snapshot-mismatch unreadable-storage stalled degraded",
            string.Join(' ', words));
    }

    [Fact]
    public void Answers_must_be_written_as_released() => Assert.All(Answers, a => Assert.Equal(Quoted(a.Json), Write(a.Answer)));

    [Fact]
    public void Status_of_a_newer_release_must_be_read_without_loss()
    {
        string newer = Status.Replace("slow-disk", "hung", StringComparison.Ordinal);

        MemberReport report = MemberReport.TryRead(Quoted(Regex.Replace(newer, "{(?='[a-z])", "{'new':[{}],")))!;

        Assert.Null(report.KnownHealth);
        Assert.Equal(Quoted(newer), OperatorJson.Write(report));
    }

    [Fact]
    public void Keys_that_a_status_lacks_must_have_their_defaults()
    {
        MemberReport report = MemberReport.TryRead(Quoted("{'stream_id':1,'node_id':2,'health':'healthy','membership':{'voters':[2]}}"))!;

        Assert.True(report is { IsReady: true, Peers: [], Members: "2" });
    }

    [Fact]
    public void Answers_of_a_newer_release_must_be_read_without_loss() => Assert.All(Answers, sample =>
    {
        OperatorAnswer read = OperatorAnswer.Read(Quoted(sample.Json.Insert(1, "'new':[{}],")));

        Assert.Equal(Quoted(sample.Json), Write(sample.Answer switch
        {
            MembershipAnswer => read.AsMembership(),
            TransferAnswer => read.AsTransfer(),
            SnapshotAnswer => read.AsSnapshot(),
            TruncateAnswer => read.AsTruncation(),
            RecoveryAnswer => read.AsRecovery(),
            _ => read.AsRepair(),
        }));
    });

    private static string Quoted(string sample) => sample.Replace('\'', '"');

    private static string Write(object answer) => answer switch
    {
        MembershipAnswer membership => OperatorAnswerJson.Write(membership),
        TransferAnswer transfer => OperatorAnswerJson.Write(transfer),
        SnapshotAnswer snapshot => OperatorAnswerJson.Write(snapshot),
        TruncateAnswer truncation => OperatorAnswerJson.Write(truncation),
        RecoveryAnswer recovery => OperatorAnswerJson.Write(recovery),
        _ => ((RepairAnswer)answer).ToJson(),
    };
}
