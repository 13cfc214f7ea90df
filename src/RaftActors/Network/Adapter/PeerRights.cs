using System.Buffers.Binary;
using System.Text;
using Akka.Actor;
using RaftActors.Administration;
using RaftActors.Internal.Network.Frames;
using RaftActors.Remoting;

namespace RaftActors.Internal.Network.Adapter;

/// <summary>
/// What the certificate of one connection allows. Decided before anything is deserialized, and by serializer rather than by command, so
/// that a new operator command needs no new rule.
/// </summary>
/// <param name="name">The names in the certificate.</param>
/// <param name="nodes">The node IDs that it may speak for.</param>
internal sealed class PeerRights(string name, uint[] nodes)
{
    public string Name => name;

    public bool IsMember => nodes.Length > 0;

    public bool IsOperator { get; init; }

    public bool IsClient { get; init; }

    public bool IsApplication { get; init; }

    /// <summary>It may not use Akka.Remote for anything but RaftActors' own requests.</summary>
    public bool IsRestricted => !IsMember && !IsApplication;

    /// <summary>The answer to a denied request; null for messages that expect none.</summary>
    public static object? RefusalOf(WireMessage request, string reason) => request switch
    {
        { IsOfOperators: true, Manifest: [(byte)'Q', ..] } => new AdminReply(false, [reason]),
        { IsOfClients: true, Manifest: [(byte)'B', (byte)'1'] } => RequestBatch.RefusalOf(request.Bytes, reason),
        { IsOfClients: true, Manifest: [(byte)'Q', ..] } => new ReadFailed(reason, NodeId.None, CanRetry: false),
        { IsOfClients: true, Manifest: [(byte)'P' or (byte)'S', ..] } => new ProposalRefused(RefusalCode.Invalid, reason),
        _ => null,
    };

    public bool IsNode(uint node) => Array.IndexOf(nodes, node) >= 0;

    public bool MayReceive(WireMessage message) =>
        message.IsPeerFrame ? IsMember
        : !IsRestricted || message.IsActorIdentity || (message.IsOfClients && IsClient) || (message.IsOfOperators && IsOperator);

    /// <summary>Why the peer may not send this; null if it may.</summary>
    public string? WhyNot(WireEnvelope envelope, Endpoint peer)
    {
        WireMessage content = envelope.Message.Content;
        string? problem = content switch
        {
            { IsPeerFrame: true } => IsMember ? WhyNotFrame(content.Bytes) : "lacks the role member",
            _ when IsMember => null,
            { IsOfOperators: true } when !IsOperator => "lacks the role operator",
            _ when IsApplication => null,
            { IsOfClients: true } when !IsClient => "lacks the role client",
            _ when !(content.IsOfClients || content.IsOfOperators || content.IsPlainIdentify) || !IsForRaft(envelope) =>
                "lacks the role application, which messages other than RaftActors' requests need",
            _ when !envelope.Sender.IsEmpty && (PathOf(envelope.Sender) is not { } sender || Endpoint.Of(sender.Address) != peer) =>
                "may not send on behalf of another address",
            _ => null,
        };
        return problem is null ? null : $"permission denied: the certificate [{name}] {problem}";
    }

    private static ActorPath? PathOf(ReadOnlySpan<byte> text) =>
        ActorPath.TryParse(Encoding.UTF8.GetString(text), out ActorPath? path) ? path : null;

    private static bool IsForRaft(WireEnvelope envelope) => !envelope.IsSystemMessage && PathOf(envelope.Recipient)?.Elements switch
    {
        [] => envelope.Message.SelectsRaft(),
        ["user", "raft"] or ["user", "raft", not ".."] => !envelope.Message.IsSelection,
        _ => false,
    };

    // Frames that cannot be read pass: the supervisor counts and drops them.
    private string? WhyNotFrame(ReadOnlySpan<byte> frame, bool isInBundle = false)
    {
        if (!PeerFrameHeader.TryReadRoute(frame, out PeerFrameHeader header, out _))
        {
            return null;
        }

        if (header.Type != PeerFrameType.Bundle || isInBundle)
        {
            return IsNode(header.Source.Value) ? null : $"is not that of node {header.Source}";
        }

        ReadOnlySpan<byte> rest = frame[header.Length..];
        while (BinaryPrimitives.TryReadInt32LittleEndian(rest, out int length)
            && length >= PeerFrameHeader.Size
            && length <= rest.Length - sizeof(int))
        {
            if (WhyNotFrame(rest.Slice(sizeof(int), length), isInBundle: true) is { } problem)
            {
                return problem;
            }

            rest = rest[(sizeof(int) + length)..];
        }

        return rest.IsEmpty && header.Length == PeerFrameHeader.Size ? null : "sent a malformed bundle";
    }
}
