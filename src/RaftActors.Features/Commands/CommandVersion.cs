using System.Buffers.Binary;

namespace RaftActors.Features.Commands;

/// <summary>
/// The envelope of a command with a <c>RequiresVersionAttribute</c>: the byte 0x10, the required version in 4 bytes (little-endian), and
/// the encoded command. A leader that does not know the command's type can still refuse it.
/// </summary>
internal static class CommandVersion
{
    /// <summary>The first byte of a command that names the version which it requires.</summary>
    private const byte Kind = 0x10;

    /// <summary>The bytes in front of the command: 1 for the kind, and 4 for the version.</summary>
    private const int HeaderSize = 5;

    /// <summary>
    /// Puts the required state machine version in front of an encoded command. A command that requires none is returned unchanged.
    /// </summary>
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

    /// <summary>Returns the state machine version that an encoded command requires; 0 if it names none.</summary>
    public static int Of(ReadOnlySpan<byte> command) =>
        command.Length > HeaderSize && command[0] == Kind ? BinaryPrimitives.ReadInt32LittleEndian(command[1..]) : 0;

    /// <summary>Returns an encoded command without its required version, if it names one.</summary>
    public static ReadOnlyMemory<byte> Unwrap(ReadOnlyMemory<byte> command) => Of(command.Span) > 0 ? command[HeaderSize..] : command;
}
