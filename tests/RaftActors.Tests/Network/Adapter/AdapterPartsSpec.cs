using System.Text;
using System.Threading.Channels;
using Akka.Actor;
using Akka.Configuration;
using Akka.Remote.Transport;
using Google.Protobuf;
using RaftActors.Configuration;
using RaftActors.Internal.Configuration;
using RaftActors.Internal.Network.Adapter;
using RaftActors.Internal.Network.Frames;
using RaftActors.Remoting;

namespace RaftActors.Tests.Network.Adapter;

/// <summary>The parts of the transport adapter that need no network.</summary>
[Trait("Tier", "Quick")]
public sealed class AdapterPartsSpec
{
    private const string Raft = "akka.tcp://s@node:1/user/raft";

    private static readonly Endpoint Peer = new("s", "peer", 2);
    private static readonly MemberRoute Route = new(ActorRefs.Nobody, new FrameReceiver(ActorRefs.Nobody, Address.AllSystems));

    [Theory]
    [InlineData("1.6.0")]
    [InlineData("2.5.0")]
    public void Akka_with_other_frames_must_be_refused(string version)
    {
        Exception refusal = Assert.Throws<RaftActorsException>(() => AkkaRelease.Check(new Version(version)));
        Assert.Contains(version, refusal.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(127)]
    [InlineData(20_000)]
    public void Envelope_must_be_the_same_when_its_message_is_not_copied(int length)
    {
        byte[] message = [.. Enumerable.Range(0, length).Select(i => (byte)i)];
        WireEnvelope envelope = new() { Recipient = "r"u8, Sender = "s"u8, Message = new WireMessage(4711, "F1"u8, message) };

        (ReadOnlyMemory<byte> before, ReadOnlyMemory<byte> after) = envelope.AroundMessage();

        Assert.Equal(envelope.ToPdu().ToByteArray(), (byte[])[.. before.Span, .. message, .. after.Span]);
    }

    [Fact]
    public void Envelope_must_have_the_bytes_of_Akka_Remote()
    {
        ByteString pdu = new WireEnvelope { Recipient = "r"u8, Sender = "s"u8, Message = new WireMessage(4711, "F1"u8, [7]) }.ToPdu();

        Assert.Equal("0A21121F0A030A0172120A0A010710E7241A02463122030A017329FFFFFFFFFFFFFFFF", Convert.ToHexString(pdu.Span));
        for (int length = 1; length < pdu.Length; length++)
        {
            Assert.Throws<InvalidDataException>(() => WireEnvelope.TryRead(pdu.Span[..length], out _));
        }

        Assert.Throws<InvalidDataException>(() => WireEnvelope.TryRead([.. pdu.Span, .. pdu.Span], out _));
    }

    [Fact]
    public void Member_must_send_frames_of_its_own_node_only()
    {
        PeerRights two = new("node2", [2]);

        Assert.Null(WhyNot(two, WireMessage.Of(BundleBody.Encode([From(2), From(2)]))));
        Assert.EndsWith("not that of node 3", WhyNot(two, WireMessage.Of(From(3))), StringComparison.Ordinal);
        Assert.EndsWith("not that of node 3", WhyNot(two, WireMessage.Of(BundleBody.Encode([From(2), From(3)]))), StringComparison.Ordinal);
        Assert.EndsWith("role member", WhyNot(new("app", []) { IsApplication = true }, WireMessage.Of(From(2))), StringComparison.Ordinal);
    }

    [Fact]
    public void Client_must_be_confined_to_its_requests_and_its_own_address()
    {
        PeerRights web = new("web", []) { IsClient = true };
        WireMessage propose = new(4713, "P1"u8, []);

        Assert.Null(WhyNot(web, propose, $"{Raft}/stream-1"));
        Assert.NotNull(WhyNot(web, propose, "akka.tcp://s@node:1/user/other"));
        Assert.NotNull(WhyNot(web, propose, sender: Raft));
        Assert.NotNull(WhyNot(web, new WireMessage(4720, "a command of the future"u8, [])));
        Assert.Null(WhyNot(web, new WireMessage(16, "ID"u8, [0x0A, 2, 0x10, 17])));
        Assert.NotNull(WhyNot(web, new WireMessage(16, "ID"u8, [0x0A, 2, 0x10, 1])));
        Assert.False(web.MayReceive(WireMessage.Of(From(1))) || web.MayReceive(new WireMessage(1, [], [])));
    }

    [Fact]
    public async Task Backlog_of_consensus_must_not_delay_a_heartbeat_of_the_application()
    {
        FullConnection connection = new();
        Outbox outbox = new(connection);
        PeerFrame[] frames = [.. Enumerable.Range(1, 100).Select(n => From((uint)n, 10_000))];
        Array.ForEach(frames, frame => outbox.Send(frame, Route));
        Assert.True(outbox.Write(ControlPdu.Heartbeat));

        List<ByteString> written = await connection.DrainAsync(101);

        Assert.Equal(1, written.IndexOf(ControlPdu.Heartbeat));
        Assert.Equal(frames.Select(Route.Encode), written.Where(w => w != ControlPdu.Heartbeat));
    }

    [Fact]
    public async Task Backlog_of_the_application_must_not_delay_consensus_and_both_must_be_bounded()
    {
        FullConnection connection = new();
        Outbox outbox = new(connection, maxFrameBytes: 1);
        ByteString large = ByteString.CopyFrom(new byte[Outbox.MaxAkkaBytes / 4]);
        outbox.Send(From(1), Route);
        Assert.Equal(4, Enumerable.Range(0, 10).Count(_ => outbox.Write(large)));
        outbox.Send(From(2), Route);
        outbox.Send(From(3), Route);

        Assert.Equal([Route.Encode(From(1)), large, Route.Encode(From(2)), large, large, large], await connection.DrainAsync(6));
    }

    [Theory]
    [InlineData("hostname = localhost", null)]
    [InlineData("hostname = \"::1\"", null)]
    [InlineData("hostname = \"\"", "listens on 0.0.0.0 in plaintext")]
    [InlineData("hostname = node1", "listens on node1 in plaintext")]
    [InlineData("enable-ssl = on", "trusted-authorities is empty")]
    [InlineData("enable-ssl = on, ssl.suppress-validation = on", "suppress-validation is on")]
    [InlineData("enable-ssl = on, ssl.require-mutual-authentication = off", "without a certificate")]
    [InlineData("enable-ssl = on, ssl.trusted-authorities = ca", "only RaftActors.Transport.TcpTransport reads")]
    [InlineData("enable-ssl = on, ssl.trusted-authorities = ca, transport-class = RaftActors.Transport.TcpTransport", null)]
    public void Unsafe_settings_must_be_recognized(string settings, string? expected)
    {
        Config config = HoconFile.Parse($"akka.remote.dot-netty.tcp {{ ssl.require-mutual-authentication = on, {settings} }}", "test");

        Assert.Matches(expected ?? "^$", TlsCheck.WhyUnsafe(config, null) ?? "");
    }

    private static string? WhyNot(PeerRights rights, WireMessage message, string to = Raft, string sender = "akka.tcp://s@peer:2/temp/a") =>
        rights.WhyNot(
            new WireEnvelope { Recipient = Encoding.UTF8.GetBytes(to), Sender = Encoding.UTF8.GetBytes(sender), Message = message }, Peer);

    private static PeerFrame From(uint node, int body = 0) => PeerFrameHeader.Seal(
        new PeerFrameHeader(PeerFrameType.AppendEntries, new NodeId(node), new NodeId(1), Term.Zero, LogIndex.Zero, false, new StreamId(1))
            .Allocate(body));

    private sealed class FullConnection() : AssociationHandle(Address.AllSystems, Address.AllSystems)
    {
        private readonly Channel<ByteString> _written = Channel.CreateUnbounded<ByteString>();
        private volatile bool _hasRoom;

        public override bool Write(ByteString payload) => _hasRoom && _written.Writer.TryWrite(payload);

        [Obsolete("As in the base class.")]
        public override void Disassociate() => _written.Writer.Complete();

        public Task<List<ByteString>> DrainAsync(int count)
        {
            _hasRoom = true;
            return _written.Reader.ReadAllAsync().Take(count).ToListAsync().AsTask().WaitAsync(TimeSpan.FromSeconds(60));
        }
    }
}
