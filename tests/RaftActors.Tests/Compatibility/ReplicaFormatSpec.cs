using RaftActors.Features.Answers;
using RaftActors.Features.Commands;
using RaftActors.Features.Comparison;
using RaftActors.Features.Deployments;
using RaftActors.Features.Jobs;
using RaftActors.Features.Messaging;
using RaftActors.Features.Migrations;
using RaftActors.Features.Readers;
using RaftActors.Features.Rebuilds;
using RaftActors.Features.Skips;
using RaftActors.Features.Time;
using RaftActors.Features.Timers;
using RaftActors.Features.Versions;
using RaftActors.Internal.Client.Codecs;
using RaftActors.Internal.Members.Snapshots;
using RaftActors.Internal.Network.Frames;
using RaftActors.Remoting;

namespace RaftActors.Tests.Compatibility;

/// <summary>Frozen bytes of versions, skipped entries, state hashes and rebuilds.</summary>
[Trait("Tier", "Quick")]
public sealed class ReplicaFormatSpec
{
    private const string N1 = "0100000000000000";
    private const string N2 = "0200000000000000";
    private const string N3 = "0300000000000000";
    private const string N7 = "0700000000000000";
    private const string Minus7 = "F9FFFFFFFFFFFFFF";
    private const string FrozenRules = "02000000" + "01" + "01000000" + N7;

    private static readonly LogIndex Seven = new(7);
    private static readonly LogRules Rules = new(2, 1, [Seven]);

    private static readonly (ReplicaMessage Message, string Body)[] Messages =
    [
        (new VersionPoll(3), "0101" + N3),
        (new VersionReport(3, 2, 1) { SchemaHash = 7 }, "0204" + N3 + N2 + N1 + N7),
        (new MigrationPoll(7, new LogIndex(3), 2), "0102" + Minus7 + N3 + "02000000"),
        (new MigrationCalledOff(7, "a"), "0102" + Minus7 + "0000000000000000" + "61"),
        (new MigrationReport(7, AttemptOutcome.Failed, "a"), "1102" + N7 + N2 + "61"),
        (new MigrationReport(7, AttemptOutcome.Succeeded) { Result = new(2, 3) }, "1104" + N7 + N1 + N2 + N3),
        (new SkipPoll(3, Seven), "0302" + N3 + N7),
        (new SkipPoll(3, Seven, SkipStep.Abandon), "0303" + N3 + N7 + N1),
        (new SkipPoll(3, Seven, SkipStep.Withdraw), "0303" + N3 + N7 + N2),
        (new SkipReport(3, true, "a", Seven), "0403" + N3 + N1 + N7 + "61"),
        (new SkipReport(3, false, "a") { LacksEntry = true }, "0404" + N3 + new string('0', 32) + N1 + "61"),
        (new SkipReport(3, true, "a"), "0402" + N3 + N1 + "61"),
        (new OutcomePoll(Seven), "0302" + Minus7 + N7),
        (new OutcomeReport(Seven, EntryOutcome.Withheld, [2]), "0404" + Minus7 + "0000000000000000" + "0400000000000000" + N2),
        (new OutcomeReport(Seven, EntryOutcome.Failed, [3]) { WithholdsAll = true }, "0404" + Minus7 + N2 + N1 + N3),
        (new OutcomeReport(Seven, EntryOutcome.Failed, [2, 3]), "0405" + Minus7 + "0000000000000000" + N1 + N2 + N3),
        (new FailureVerdict(Seven, Undecided.AppliedElsewhere), "1002" + N7 + N2),
        (new RetryPoll(3), "1801" + N3),
        (new RetryReport(3, 7, 2, "a"), "1903" + N3 + N7 + N2 + "61"),
        (new HashReport(Seven, 2, 2, TimeSpan.FromTicks(3)) { Class = 7, Yields = true },
            "060B" + N7 + N2 + N2 + N3 + new string('0', 16) + N7 + new string('0', 64) + N1),
        (new HashPoll(Seven), "0501" + N7),
        (new HashReport(Seven, ulong.MaxValue, 2, TimeSpan.FromTicks(3)), "0604" + N7 + "FFFFFFFFFFFFFFFF" + N2 + N3),
        (new HashReport(Seven, 2, 2, TimeSpan.FromTicks(3)) { IsInDoubt = true, Class = 7, Code = 3, Layout = 2, IsOfOutcomes = true },
            "060A" + N7 + N2 + N2 + N3 + N1 + N7 + N3 + N2 + N1 + "0000000000000000"),
        (new HashReport(Seven, 2, 2, TimeSpan.FromTicks(3)) { IsInDoubt = true, Class = 7, Code = 3, Layout = 2, Source = 7 },
            "060A" + N7 + N2 + N2 + N3 + N1 + N7 + N3 + N2 + "0000000000000000" + N7),
        (new HashVerdict(Seven, 2, Agreement.NotRepeatable, "a") { Cost = new(3) }, "0704" + N7 + N2 + "6400000000000000" + N3 + "61"),
        (new HashVerdict(Seven, 2, Agreement.Unknown, "a") { Cost = new(3) }, "0704" + N7 + N2 + "1200000000000000" + N3 + "61"),
        (new HashReport(Seven, 2, 2, new(2)) { SqliteVersions = "a" }, "0604" + N7 + N2 + N2 + N2 + "61"),
        (new HashVerdict(Seven, 2, Agreement.Diverged, "a") { Cost = new(2), HasMixedSqlite = true },
            "0705" + N7 + N2 + "0D00000000000000" + N2 + "0100000000000000" + "61"),
        (new HashVerdict(Seven, 2, Agreement.Diverged, "a") { Cost = new(3) }, "0704" + N7 + N2 + "0D00000000000000" + N3 + "61"),
        (new StateWanted(Seven), "0801" + N7),
        (new StateOffered(Seven), "0901" + N7),
        (new StateRefused("a"), "0A00" + "61"),
        (new StateBlockWanted(Seven, 1), "0B02" + N7 + N1),
        (new StateBlock(Seven, 1, 2, 3, "a"u8.ToArray()), "0C04" + N7 + N1 + N2 + N3 + "61"),
        (new JobReport(7, 3, NeedsTerm: true, [new JobState("a", 2, JobPhase.Finishing, new Term(3))]),
            "0D04" + "FFFFFFFFFFFFFFFF" + N7 + N3 + N1 + "01000000" + "0161" + N2 + "04" + N3),
        (new JobOrders(7, 3, [new JobGrant("a", 2, Seven, IsRecalled: true)], [(new NodeId(2), "a")]),
            "0D03" + "FEFFFFFFFFFFFFFF" + N7 + N3 + "01000000" + "0161" + N2 + N7 + "01" + "01000000" + "02000000" + "0161"),
        (new JobsUnsupported(), "0E01" + "FFFFFFFFFFFFFFFF"),
        (new DatePoll(3), "0D01" + N3),
        (new DateReport(3, 7), "0E02" + N3 + N7),
        (new HoldPoll(3, new LogIndex(7)), "2002" + N3 + N7),
        (new HoldReport(3, Seven), "2102" + N3 + N7),
    ];

    [Fact]
    public void Messages_must_stay_as_frozen_and_be_refused_when_truncated()
    {
        foreach ((ReplicaMessage message, string frozen) in Messages)
        {
            byte[] body = Convert.FromHexString(frozen);
            Assert.Equal(frozen, BodyOf(message));
            Assert.True(ReplicaBody.TryDecode(body, out ReplicaMessage? read));
            Assert.IsType(message.GetType(), read);
            Assert.Equal(frozen, BodyOf(read));
            Assert.All(Enumerable.Range(0, 2 + (8 * body[1])), cut => Assert.False(ReplicaBody.TryDecode(body.AsMemory(0, cut), out _)));
        }
    }

    [Theory]
    [InlineData("00", false)]
    [InlineData("02", true)]
    public void Decision_about_a_failed_command_must_say_whether_a_member_has_rejected_it(string format, bool wasRejected)
    {
        string frozen = "00000000" + format + "01000000" + N7 + "00000000" + "0000000000000000" + "00000000" + "01000000" + "61";

        SkippedEntry skipped = SkippedEntry.Of(LogRules.Decode(Convert.FromHexString(frozen))!);

        Assert.Equal(new SkippedEntry(Seven, "a") { WasRejected = wasRejected }, skipped);
    }

    // Two messages with one number could not both be read back.
    [Fact]
    public void Every_message_must_have_a_frozen_sample()
    {
        Type[] sampled = [.. Messages.Select(sample => sample.Message.GetType()), typeof(DeploymentPoll), typeof(DeploymentReport)];

        Assert.All(
            typeof(ReplicaMessage).Assembly.GetTypes().Where(type => type.IsSubclassOf(typeof(ReplicaMessage)) && !type.IsAbstract),
            type => Assert.Contains(type, sampled));
    }

    [Fact]
    public void Messages_of_finalizers_must_stay_as_frozen_and_be_refused_when_truncated()
    {
        MemberSurvey member = new(new StreamId(5), new NodeId(4), "s")
        {
            Key = 7,
            Version = 2,
            SchemaHash = 3,
            Gap = BuildGap.Ahead,
            IsCurrent = true,
            Required = [new NodeId(4)],
            Trouble = "b",
            HasStopped = true,
            Class = "c",
            IsLearner = true,
        };
        (ReplicaMessage, string)[] messages =
        [
            (new DeploymentPoll(7, 3, true, "a", ["b"]), "0103" + N3 + N7 + N1 + "0161" + "01000000" + "0162"),
            (new DeploymentReport(7, 3, 2, new NodeReport(new NodeId(4), true, 1, "a", new Finalization(3, [7]), [member])),
                "0F03" + N3 + N7 + N2 + "04000000" + "01" + "01" + "0161" + N3 + "01000000" + N7 + "01000000"
                + "05000000" + "04000000" + "0173" + N7 + "02000000" + N3 + "02" + "01" + "0100000004000000" + "00000000" + "0162" + "01"
                + "0163" + "01"),
        ];
        foreach ((ReplicaMessage message, string frozen) in messages)
        {
            byte[] body = Convert.FromHexString(frozen);
            Assert.Equal(frozen, BodyOf(message));
            Assert.True(ReplicaBody.TryDecode(body, out ReplicaMessage? read));
            Assert.IsType(message.GetType(), read);
            Assert.Equal(frozen, BodyOf(read));
            Assert.All(Enumerable.Range(0, body.Length), cut => Assert.False(ReplicaBody.TryDecode(body.AsMemory(0, cut), out _)));
        }
    }

    [Fact]
    public void Doubt_of_a_node_must_follow_the_report_that_earlier_releases_read()
    {
        NodeReport node = new(new NodeId(4), false, 1, "", new Finalization(3, [7]), []);
        string frozen = BodyOf(new DeploymentReport(7, 3, 2, node)) + "0164";

        Assert.Equal(frozen, BodyOf(new DeploymentReport(7, 3, 2, node with { Doubt = "d" })));
        Assert.True(ReplicaBody.TryDecode(Convert.FromHexString(frozen), out ReplicaMessage? read));
        Assert.Equal("d", Assert.IsType<DeploymentReport>(read).Node.Doubt);
    }

    [Fact]
    public void Migrations_of_a_node_must_follow_its_doubt()
    {
        NodeReport node = new(new NodeId(4), false, 1, "", new Finalization(3, [7]), []);
        MigrationSurvey migration = new("s", MigrationStage.Failed, TimeSpan.FromTicks(7), "e", IsDecided: true) { Catalog = "c" };
        string frozen = BodyOf(new DeploymentReport(7, 3, 2, node)) + "00" + "01000000" + "0173" + "04" + N7 + "0165" + "01" + "0163";

        Assert.Equal(frozen, BodyOf(new DeploymentReport(7, 3, 2, node with { Migrations = [migration] })));
        Assert.True(ReplicaBody.TryDecode(Convert.FromHexString(frozen), out ReplicaMessage? read));
        Assert.Equal(migration, Assert.IsType<DeploymentReport>(read).Node.Migrations.Single());
    }

    [Fact]
    public void Decision_about_a_failed_command_must_stay_as_frozen_and_begin_like_an_operators()
    {
        string ofOperator = Convert.ToHexString(LogRules.Skip(Seven).Encode());
        string frozen = ofOperator + "00000000" + "000000000000000000000000" + "01000000" + "61";

        Assert.Equal(frozen, Convert.ToHexString((LogRules.Skip(Seven) with { Failure = "a" }).Encode()));
        LogRules read = LogRules.Decode(Convert.FromHexString(frozen))!;
        Assert.Equal((Seven, "a"), (read.Skipped.Single(), read.Failure));
    }

    [Theory]
    [InlineData(true, "0000000041" + N7 + "01")]
    [InlineData(false, "0000000041" + N7 + "00")]
    public void Answer_limit_must_stay_as_frozen_and_be_a_plain_no_op_to_earlier_releases(bool isBinding, string frozen)
    {
        AnswerLimit limit = new(Seven, isBinding);
        EntryBatch extended = EntryBatch.Create(new Term(1), Seven.Next, [new(EntryKind.NoOp, Convert.FromHexString(frozen + "FF"))]);

        Assert.Equal(frozen, Convert.ToHexString(limit.ToEntry().Data.Span));
        Assert.Equal(limit, AnswerLimit.Of(extended));
        Assert.Null(LogRules.Of(extended));
        Assert.Equal(default, extended.Identity);
    }

    [Theory]
    [InlineData("", "00000000")]
    [InlineData("AB", "01000000AB")]
    public void Finalization_in_the_rules_must_stay_as_frozen(string schema, string encoded)
    {
        string frozen = FrozenRules + encoded + N3 + "01000000" + N7;
        LogRules rules = Rules with { Schema = [.. Convert.FromHexString(schema)], Finalization = new Finalization(3, [7]) };

        Assert.Equal(frozen, Convert.ToHexString(rules.Encode()));
        Assert.Equal(frozen, Convert.ToHexString(LogRules.Decode(Convert.FromHexString(frozen))!.Merge(LogRules.None).Encode()));
    }

    [Fact]
    public void Key_of_a_build_must_stay_as_frozen() => Assert.Equal(-4771263634313713703, new Build(2, 1, [0xAB]).KeyFor("a"));

    [Fact]
    public void Rules_in_the_log_must_stay_as_frozen_and_give_the_stream_no_identity()
    {
        EntryBatch batch = EntryBatch.Create(new Term(1), Seven, [Rules.ToEntry()]);

        Assert.Equal("0000000056" + FrozenRules, Convert.ToHexString(batch[Seven].Data.Span));
        Assert.Equal(FrozenRules, Convert.ToHexString(LogRules.Of(batch)!.Encode()));
        Assert.False(batch.Identity.IsGiven);
        Assert.Null(LogRules.Of(EntryBatch.Create(new Term(1), Seven, [Rules.ToEntry() with { Kind = EntryKind.Normal }])));
    }

    [Fact]
    public async Task Rules_in_a_snapshot_must_stay_as_frozen()
    {
        using MemoryStream content = new();
        SnapshotContent.WritePrefix(content, new SessionTable(), Rules);
        content.Position = 0;
        LogRules? read = null;
        await SnapshotContent.ReadPrefixAsync(content, found => read = found);

        Assert.Equal("0100000019000000" + "0200000011000000" + FrozenRules, Convert.ToHexString(content.ToArray()));
        Assert.Equal(FrozenRules, Convert.ToHexString(read!.Encode()));
    }

    [Fact]
    public void Required_version_must_stay_as_frozen() =>
        Assert.Equal("1002000000AB", Convert.ToHexString(CommandVersion.Wrap(RequiredVersions.Of(new Newer()), [0xAB])));

    private static string BodyOf(ReplicaMessage message)
    {
        PeerFrame frame = ReplicaBody.Encode(new ReplicaEnvelope(new NodeId(1), new Term(1), message), default, new NodeId(2), default);
        return Convert.ToHexString(frame.Bytes.Span[PeerFrameHeader.Size..]);
    }

    [RequiresVersion(2)]
    private sealed record Newer;
}
