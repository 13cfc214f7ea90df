using System.Diagnostics;
using Akka.Actor;
using Akka.Serialization;
using RaftActors.Administration;
using RaftActors.Features.Comparison;
using RaftActors.Features.Messaging;
using RaftActors.Internal.Network.Frames;
using RaftActors.Remoting;

namespace RaftActors.Tests.Compatibility;

/// <summary>
/// One sample of everything that goes over the wire, as bytes in FrozenBytes.txt. Nodes of different versions talk to each other: a line in that file never changes, and what is new gets a line of its own.
/// </summary>
[Trait("Tier", "Quick")]
public sealed class FrozenBytesSpec : Akka.TestKit.Xunit2.TestKit
{
    private static readonly NodeId From = new(1);
    private static readonly NodeId To = new(2);
    private static readonly StreamId Stream = new(0);
    private static readonly Dictionary<string, string> Samples = File.ReadLines(Path.Combine(AppContext.BaseDirectory, "Compatibility", "FrozenBytes.txt"))
        .Where(l => l.Length > 0 && l[0] != '#').Select(l => l.Split(": ", 2)).ToDictionary(p => p[0], p => p[1]);

    private static readonly StreamMembership Membership = new([new Member(From, MemberKind.Voter, "a:1"), new Member(To, MemberKind.Learner, "b:2")]);
    private static readonly SnapshotInfo Snapshot = new(new EntryId(new Term(2), new LogIndex(9)), Membership);

    private static readonly AliveMember[] Resting =
    [
        new(new StreamId(7), From, To, new StreamIdentity(0x123456), new Term(3)),
        new(new StreamId(8), To, From, new StreamIdentity(0x654321), new Term(4)),
    ];

    private static readonly ActivityContext Trace = new(
        ActivityTraceId.CreateFromString("0123456789abcdef0123456789abcdef"),
        ActivitySpanId.CreateFromString("0123456789abcdef"),
        ActivityTraceFlags.Recorded);

    private static readonly (string Name, PeerFrame Frame)[] Frames =
    [
        Message("RequestVote", new RequestVote(new Term(3), new EntryId(new Term(2), new LogIndex(9)), PreVote: false, Transfer: true)),
        Message("RequestVoteReply", new RequestVoteReply(new Term(3), new Term(3), PreVote: true, Granted: true)),
        Message("AppendEntries", new AppendEntries(new Term(2), 8, new EntryId(new Term(1), new LogIndex(4)), new LogIndex(3), [Batch()])),
        Message("AppendEntries without entries", new AppendEntries(new Term(2), 8, new EntryId(new Term(1), new LogIndex(4)), new LogIndex(3), [])),
        Message("AppendEntries to rest", new AppendEntries(new Term(2), 8, new EntryId(new Term(1), new LogIndex(4)), new LogIndex(4), []) { Quiesces = true }),
        Message("AppendEntriesReply that may rest", new AppendEntriesReply(new Term(2), 8, true, new LogIndex(5)) { MayQuiesce = true }),
        Message("AppendEntriesReply with a full disk", new AppendEntriesReply(new Term(2), 8, true, new(5)) { IsDiskFull = true }),
        Message("AppendEntriesReply", new AppendEntriesReply(new Term(2), 8, true, new LogIndex(5))),
        Message("AppendEntriesReply refused", new AppendEntriesReply(new Term(2), 8, false, new LogIndex(5), new EntryId(new Term(1), new LogIndex(4)))),
        Message("ReadIndexRequest", new ReadIndexRequest(new Term(2), 0x1122334455667788)),
        Message("ReadIndexReply", new ReadIndexReply(new Term(2), 0x1122334455667788, true, new LogIndex(7))),
        Message("SnapshotBlock", new InstallSnapshot(new Term(3), 8, Snapshot, 0x1122334455667788, 2, 9, "abc"u8.ToArray(), Crc32C.Compute("abc"u8))),
        Message("SnapshotBlockReply", new InstallSnapshotReply(new Term(3), 8, true, new LogIndex(9), 0x1122334455667788, 5, false)),
        Message("TimeoutNow", new TimeoutNow(new Term(5))),
        Message("Introduction", new Introduction(new Term(5), 7, true, [new MemberMet(To, new EntryId(new Term(2), new LogIndex(9)), 0x1122334455667788)])),
        Message("RecoveryNotice", new RecoveryNotice(new Term(5), Membership)),
        ("ForwardPropose", ForwardBody.Encode([new ForwardedProposal(7, 5, new Term(6), TimeSpan.FromSeconds(1), "abc"u8.ToArray())], new Term(6), Stream, From, To)),
        ("ForwardSessionPropose", ForwardBody.Encode([new ForwardedProposal(7, 5, new Term(6), TimeSpan.FromSeconds(1), "abc"u8.ToArray()) { Session = new SessionSerial(9, 10) }], new Term(6), Stream, From, To, sessions: true)),
        ("ForwardReply", ForwardBody.Encode([.. Answers().Select((a, i) => ((ulong)i, a))], new Term(6), Stream, From, To)),
        ("ForwardInquiry", ForwardBody.EncodeInquiry([7, 8], 9, Stream, From, To)),
        ("Traces", TraceBody.Encode([new TracedWrite(7, Trace)], areEntries: true, new Term(6), Stream, From, To, default)),
        ("Replica", ReplicaBody.Encode(new ReplicaEnvelope(From, new Term(6), new HashPoll(new LogIndex(7))), Stream, To, default)),
        ("UserMessage", UserMessageBody.Encode(7, "abc"u8, Stream, From, To)),
        ("Fragment", Fragments.Split(new PeerFrame(new byte[100]), 99, 7, Stream, From, To).First()),
        ("FragmentReceived", Fragments.Acknowledge([7, 0, 0, 0, 0, 0, 0, 0], Stream, From, To)),
        ("Quiescent", HeartbeatBody.Encode(new(Resting, AreActive: false, Interval: null), 1000).Single()),
        ("Quiescent for active members", HeartbeatBody.Encode(new(Resting, true, TimeSpan.FromMilliseconds(1)), 1000).Single()),
        ("Compressed", FrozenFrame("Compressed")),
        ("Bundle", BundleBody.Encode([FrozenFrame("RequestVote"), FrozenFrame("TimeoutNow")])),
        ("UnknownStream", PeerFrameHeader.Seal(new PeerFrameHeader(PeerFrameType.UnknownStream, From, To, Term.Zero, LogIndex.Zero, false, new StreamId(7)).Allocate(0))),
    ];

    private static readonly object[] Objects =
    [
        new Propose("abc"u8.ToArray(), 5, new Term(6), Forward: true, TimeSpan.FromSeconds(2)),
        new Propose("abc"u8.ToArray(), 5, new Term(6), Forward: true, TimeSpan.FromSeconds(2)) { CancellationId = 11 },
        new Propose("abc"u8.ToArray(), 5, new Term(6), Forward: true, TimeSpan.FromSeconds(2)) { Session = new SessionSerial(9, 10) },
        new CancelProposal(11),
        new Query("abc"u8.ToArray(), ReadConsistency.Stale, TimeSpan.FromSeconds(2)),
        .. Answers(),
        new CommittedNotApplied(new LogIndex(7), new Term(2), "why"),
        new ReadCompleted("abc"u8.ToArray(), new LogIndex(7)),
        new ReadFailed("why", To, true),
        new AdminRequest(AdminRequest.Status),
        new AdminReply(true, ["one", "two"]),
    ];

    /// <summary>A line of the file.</summary>
    internal static string Frozen(string name) => Samples.GetValueOrDefault(name) ?? throw new InvalidOperationException($"There is no sample '{name}'.");

    [Fact]
    public void Every_type_of_frame_must_have_a_sample() =>
        Assert.Equal(Enum.GetNames<PeerFrameType>().Order(StringComparer.Ordinal), Frames.Select(f => f.Name.Split(' ')[0]).Distinct().Order(StringComparer.Ordinal));

    [Fact]
    public void Frames_must_stay_as_they_were_frozen()
    {
        foreach ((string name, PeerFrame frame) in Frames)
        {
            Compare($"frame {name}", Convert.ToHexString(frame.Bytes.Span));
            Assert.True(PeerFrameHeader.TryRead(frame.Bytes, out PeerFrameHeader header, out ReadOnlyMemory<byte> body, out string? error), error);
            Assert.Equal(Enum.Parse<PeerFrameType>(name.Split(' ')[0]), header.Type);
            if (header.Type == PeerFrameType.Bundle)
            {
                Assert.True(BundleBody.TryDecode(frame, out List<PeerFrame>? bundled, out error), error);
                Assert.Equal(frame.Bytes.ToArray(), BundleBody.Encode(bundled).Bytes.ToArray());
            }
            else if (name[0] is not ('F' or 'U' or 'Q' or 'C') && header.Type is not (PeerFrameType.Traces or PeerFrameType.Replica))
            {
                Assert.True(PeerBody.TryDecode(header, body, out PeerMessage? read, out error), error);
                Assert.Equal(frame.Bytes.ToArray(), PeerBody.Encode(read, Stream, From, To).Bytes.ToArray());
            }
        }
    }

    [Fact]
    public void Members_that_rest_must_be_read_as_they_were_written_in_as_many_frames_as_it_takes()
    {
        NodeHeartbeat many = new([.. Enumerable.Repeat(Resting, 50).SelectMany(r => r)], AreActive: false, TimeSpan.FromMilliseconds(250));
        PeerFrame[] frames = [.. HeartbeatBody.Encode(many, 1000)];
        Assert.Equal(3, frames.Length);
        Assert.All(frames, f => Assert.True(f.Bytes.Length <= 1000));
        Assert.Equal(many.Members, frames.SelectMany(f => HeartbeatBody.Decode(f)!.Members));
        Assert.True(HeartbeatBody.Decode(frames[0]) is { AreActive: false, Interval.TotalMilliseconds: 250 });
        Assert.True(HeartbeatBody.Decode(FrozenFrame("Quiescent")) is { AreActive: false, Interval: null });
        NodeHeartbeat? active = HeartbeatBody.Decode(FrozenFrame("Quiescent for active members"));
        Assert.True(active is { AreActive: true, Interval.TotalMilliseconds: 1 });
        Assert.Null(HeartbeatBody.Decode(new PeerFrame(frames[0].Bytes[..^1])));
        Assert.Empty(HeartbeatBody.Encode(many with { Members = [] }, 1000));
    }

    [Fact]
    public void Messages_of_clients_and_operators_must_stay_as_they_were_frozen()
    {
        ExtendedActorSystem system = (ExtendedActorSystem)Sys;
        SerializerWithStringManifest[] serializers = [new ClientMessageSerializer(system), new AdminSerializer(system)];
        foreach (object message in Objects)
        {
            SerializerWithStringManifest serializer = serializers[message is AdminRequest or AdminReply ? 1 : 0];
            string manifest = serializer.Manifest(message);
            byte[] bytes = serializer.ToBinary(message);
            Compare($"message {serializer.Identifier} {manifest} {message.GetType().Name}", Convert.ToHexString(bytes));
            Assert.Equal(bytes, serializer.ToBinary(serializer.FromBinary(bytes, manifest)));
        }
    }

    [Fact]
    public void Codes_of_refusals_must_stay_as_they_were_frozen()
    {
        string[] frozen =
        [
            "EntryTooLarge", "TermChanged", "StreamNotFound", "Stopping", "StateMachineFailed", "Invalid", "StreamFailed", "Cancelled", "SessionExpired", "SessionSerialTooOld", "SessionResultForgotten", "ReadOnly",
            "VersionNotEffective",
            "IdempotencyKeyReused",
            "DiskFull", "CommandFailed",
        ];
        Assert.Equal(frozen, Enum.GetNames<RefusalCode>());
        foreach (RefusalCode code in Enum.GetValues<RefusalCode>())
        {
            ProposalRefused refused = new(code, "late");
            byte[] bytes = new byte[AnswerCodec.Size(refused)];
            Assert.Equal(bytes.Length, AnswerCodec.Write(refused, bytes));
            Assert.Equal($"05{Array.IndexOf(frozen, code.ToString()):X2}040000006C617465", Convert.ToHexString(bytes));
            Assert.True(AnswerCodec.TryRead(bytes, out ProposalAnswer? read, out int length));
            Assert.Equal((refused, bytes.Length), (read, length));
        }
    }

    private static void Compare(string name, string actual) =>
        Assert.True(Samples.TryGetValue(name, out string? frozen) && frozen == actual, $"{name}\n  frozen: {frozen ?? "(nothing)"}\n  now:    {actual}");

    private static PeerFrame FrozenFrame(string name) => new(Convert.FromHexString(Frozen($"frame {name}")));

    private static (string Name, PeerFrame Frame) Message(string name, PeerMessage message) => (name, PeerBody.Encode(message, Stream, From, To));

    private static EntryBatch Batch() => EntryBatch.Create(new Term(2), new LogIndex(5), [new ProposedEntry(EntryKind.Normal, "ab"u8.ToArray(), Key: 6)]);

    private static ProposalAnswer[] Answers() =>
    [
        new ProposalCommitted(new LogIndex(7), new Term(2), "abc"u8.ToArray()),
        new NotLeader(To, "b:2"),
        new Overloaded("full"),
        new OutcomeUnknown("gone"),
        new ProposalRefused(RefusalCode.TermChanged, "late"),
    ];
}
