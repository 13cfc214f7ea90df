using Akka.Actor;
using RaftActors.Internal.Network.Frames;
using RaftActors.Persistence;
using RaftActors.Remoting;

namespace RaftActors.Tests.Members.Log;

/// <summary>
/// The identity of a stream stands in bytes of journals and frames that older versions write as 0 and do not look at: frozen bytes, and old
/// ones mean that nothing is said.
/// </summary>
[Trait("Tier", "Quick")]
public sealed class IdentityFormatSpec : Akka.TestKit.Xunit2.TestKit
{
    private const string FrozenTerm = "011cf0a3080000000000000003000000a5f967ff";
    private const string FrozenCommitted = "011cf0a30800000000000000030000000000000000000000000000000000000029000000000000009edc7455";
    private const string FrozenFrame = "520e0100000002000000050000000000000000000000000000000000000000001cf0a3b56930bd";

    private static readonly StreamIdentity Identity = new(0xA3F01C);
    private readonly JournalSerializer _serializer;

    public IdentityFormatSpec() => _serializer = new JournalSerializer((ExtendedActorSystem)Sys);

    [Fact]
    public void Term_must_say_which_stream_it_is_of_and_what_is_committed()
    {
        TermState state = new(new Term(8), new NodeId(3)) { Identity = Identity };
        Check("T1", state, FrozenTerm);
        Check("T2", state with { Committed = new LogIndex(41) }, FrozenCommitted);
    }

    [Fact]
    public void Compaction_must_keep_the_identity()
    {
        StreamMembership membership = new([new Member(new NodeId(1), MemberKind.Voter, "a:1")]);
        EntryId last = new(new Term(2), new LogIndex(9));
        TermState state = new(new Term(8), new NodeId(3)) { Identity = Identity };
        LogCompacted compaction = new(new SnapshotInfo(last, membership), last, last, state);
        byte[] written = _serializer.ToBinary(JournaledEvent.For(compaction));
        JournaledCompaction read = Assert.IsType<JournaledCompaction>(_serializer.FromBinary(written, "S1"));
        Assert.Equal(compaction.State, read.Compaction.State);
    }

    [Fact]
    public void Frame_must_say_which_stream_it_is_of_in_the_bytes_that_were_reserved()
    {
        FrameIdentity identity = new FrameIdentity(0, Generation.First) with { Stream = Identity };
        PeerFrame frame = PeerBody.Encode(new TimeoutNow(new Term(5)), new StreamId(0), new NodeId(1), new NodeId(2), identity);
        Assert.Equal(FrozenFrame, Convert.ToHexString(frame.Bytes.Span), ignoreCase: true);
        Assert.True(PeerFrameHeader.TryRead(frame.Bytes, out PeerFrameHeader header, out _, out string? error), error);
        Assert.Equal(identity, header.Identity);
    }

    private void Check(string manifest, TermState state, string frozen)
    {
        JournaledEvent written = JournaledEvent.For(state);
        Assert.Equal(manifest, _serializer.Manifest(written));
        Assert.Equal(frozen, Convert.ToHexString(_serializer.ToBinary(written)), ignoreCase: true);
        Assert.Equal(state, Assert.IsType<JournaledTermState>(_serializer.FromBinary(Convert.FromHexString(frozen), manifest)).State);
    }
}
