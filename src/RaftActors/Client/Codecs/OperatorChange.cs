using System.Buffers.Binary;
using System.Text;
using RaftActors.Features.Commands;

namespace RaftActors.Internal.Client.Codecs;

/// <summary>An operator's change of a state on disk, which stands in place of a command. Part of typed format 2.</summary>
/// <remarks>
/// Kind 10; then 1 for SQL or 0 for the state machine's own format; then the change. It always has an idempotency key. The reply is kind
/// 10, the index of the entry that has applied it 8 (little-endian), and a summary in UTF-8.
/// </remarks>
internal static class OperatorChange
{
    public const byte Kind = 10;

    public static byte[] Encode(string key, bool isSql, ReadOnlySpan<byte> change) =>
        CommandEnvelope.Wrap(EnvelopeKind.Idempotent, 0, $"raft-actors/{key}", [Kind, isSql ? (byte)1 : (byte)0, .. change]);

    /// <param name="command">Without its envelope.</param>
    public static bool Is(ReadOnlySpan<byte> command) => command is [Kind, _, ..];

    public static bool IsIn(ReadOnlyMemory<byte> entry) =>
        CommandEnvelope.IsIdempotent(CommandEnvelope.Undated(entry.Span))
        && CommandEnvelope.TryRead(entry) is { } envelope && Is(envelope.Command.Span);

    public static (ReadOnlyMemory<byte> Change, bool IsSql) Decode(ReadOnlyMemory<byte> command) => (command[2..], command.Span[1] == 1);

    public static byte[] EncodeReply(LogIndex index, string summary)
    {
        byte[] bytes = [Kind, .. new byte[sizeof(long)], .. Encoding.UTF8.GetBytes(summary)];
        BinaryPrimitives.WriteInt64LittleEndian(bytes.AsSpan(1), index.Value);
        return bytes;
    }

    public static (long Index, string Summary) DecodeReply(ReadOnlySpan<byte> reply) =>
        (BinaryPrimitives.ReadInt64LittleEndian(reply[1..]), Encoding.UTF8.GetString(reply[(1 + sizeof(long))..]));
}
