using System.Buffers.Binary;
using System.Runtime.Serialization;
using System.Text;
using Akka.Actor;
using Akka.Serialization;

namespace RaftActors.Administration;

/// <summary>
/// Puts administrative messages on the wire: manifest Q1 is a request (UTF-8 verb), A1 a reply (accepted 1, count 4, then per
/// line its length 4 and its UTF-8 bytes; then, if there is data, its length 4 and the data). Little-endian; the formats are extend-only.
/// </summary>
internal sealed class AdminSerializer(ExtendedActorSystem system) : SerializerWithStringManifest(system)
{
    private const string RequestManifest = "Q1";
    private const string ReplyManifest = "A1";
    private const int MaxVerbBytes = 64 * 1024;

    /// <inheritdoc/>
    public override int Identifier => 4720;

    /// <inheritdoc/>
    public override string Manifest(object o) => o switch
    {
        AdminRequest => RequestManifest,
        AdminReply => ReplyManifest,
        _ => throw new ArgumentException($"{nameof(AdminSerializer)} does not serialize {o.GetType()}.", nameof(o)),
    };

    /// <inheritdoc/>
    public override byte[] ToBinary(object obj) => obj switch
    {
        AdminRequest request => Encoding.UTF8.GetBytes(request.Verb),
        AdminReply reply => WriteReply(reply),
        _ => throw new ArgumentException($"{nameof(AdminSerializer)} does not serialize {obj.GetType()}.", nameof(obj)),
    };

    /// <inheritdoc/>
    public override object FromBinary(byte[] bytes, string manifest) => manifest switch
    {
        RequestManifest when bytes.Length <= MaxVerbBytes => new AdminRequest(Encoding.UTF8.GetString(bytes)),
        ReplyManifest => ReadReply(bytes),
        _ => throw new SerializationException($"{nameof(AdminSerializer)}: manifest '{manifest}' with {bytes.Length} bytes is not known."),
    };

    private static byte[] WriteReply(AdminReply reply)
    {
        byte[] bytes = new byte[SizeOf(reply)];
        using BinaryWriter writer = new(new MemoryStream(bytes));
        writer.Write(reply.Accepted);
        writer.Write(reply.Lines.Count);
        foreach (byte[] line in reply.Lines.Select(Encoding.UTF8.GetBytes))
        {
            writer.Write(line.Length);
            writer.Write(line);
        }

        if (!reply.Data.IsEmpty)
        {
            writer.Write(reply.Data.Length);
            writer.Write(reply.Data.Span);
        }

        return bytes;
    }

    // Exact, so that the buffer needs no copy.
    private static int SizeOf(AdminReply reply) =>
        5 + reply.Lines.Sum(line => 4 + Encoding.UTF8.GetByteCount(line)) + (reply.Data.IsEmpty ? 0 : 4 + reply.Data.Length);

    private static AdminReply ReadReply(byte[] reply)
    {
        ReadOnlySpan<byte> bytes = reply;
        if (bytes.Length < 5)
        {
            throw new SerializationException("An administrative reply is too short.");
        }

        bool accepted = bytes[0] == 1;
        int count = BinaryPrimitives.ReadInt32LittleEndian(bytes[1..]);
        bytes = bytes[5..];
        if (count < 0 || count > bytes.Length / 4)
        {
            throw new SerializationException($"An administrative reply claims {count} lines in {bytes.Length} bytes.");
        }

        List<string> lines = new(count);
        for (int i = 0; i < count; i++)
        {
            int length = bytes.Length < 4 ? -1 : BinaryPrimitives.ReadInt32LittleEndian(bytes);
            if (length < 0 || length > bytes.Length - 4)
            {
                throw new SerializationException($"Line {i} of an administrative reply runs over its end.");
            }

            lines.Add(Encoding.UTF8.GetString(bytes.Slice(4, length)));
            bytes = bytes[(4 + length)..];
        }

        if (bytes.Length < 4)
        {
            return new AdminReply(accepted, lines);
        }

        int data = BinaryPrimitives.ReadInt32LittleEndian(bytes);
        return data >= 0 && data <= bytes.Length - 4
            ? new AdminReply(accepted, lines) { Data = reply.AsMemory(reply.Length - bytes.Length + 4, data) }
            : throw new SerializationException("The data of an administrative reply runs over its end.");
    }
}
