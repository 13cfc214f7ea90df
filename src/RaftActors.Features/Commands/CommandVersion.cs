using System.Buffers.Binary;

namespace RaftActors.Features.Commands;

/// <summary>
/// The envelope of a command with a <c>RequiresVersionAttribute</c>: 0x10, version 4 (little-endian), the encoded command. A leader
/// that does not know the command's type can still refuse it.
/// </summary>
internal static class CommandVersion
{
    private const byte Kind = 0x10;
    private const int HeaderSize = 5;

    public static byte[] Wrap(int version, byte[] encoded)
    {
        if (version <= 0)
        {
            return encoded;
        }

        byte[] bytes = [Kind, 0, 0, 0, 0, .. encoded];
        BinaryPrimitives.WriteInt32LittleEndian(bytes.AsSpan(1), version);
        return bytes;
    }

    /// <summary>0 for a command without the envelope.</summary>
    public static int Of(ReadOnlySpan<byte> command) =>
        command.Length > HeaderSize && command[0] == Kind ? BinaryPrimitives.ReadInt32LittleEndian(command[1..]) : 0;

    public static ReadOnlyMemory<byte> Unwrap(ReadOnlyMemory<byte> command) => Of(command.Span) > 0 ? command[HeaderSize..] : command;
}
