using System.Buffers.Binary;

namespace RaftActors.Internal.Members.Log;

/// <summary>
/// The envelope of the small records in a member's journal. Four bytes come before the content: a version, and three that are reserved (see
/// <see cref="WriteIdentity"/>). After the content comes a CRC32C of all bytes before it.
/// </summary>
internal static class SealedRecord
{
    /// <summary>The bytes before a record's content: the format version and three reserved bytes.</summary>
    public const int Prefix = 4;

    /// <summary>The bytes of the CRC32C at the end of a record.</summary>
    public const int Crc = 4;

    /// <summary>The format version in a record's first byte. A record with another one is unreadable.</summary>
    private const byte Version = 1;

    /// <summary>Writes the version and the checksum into a record whose content is filled in, and returns the same array.</summary>
    public static byte[] Seal(byte[] bytes)
    {
        bytes[0] = Version;
        int end = bytes.Length - Crc;
        BinaryPrimitives.WriteUInt32LittleEndian(bytes.AsSpan(end), Crc32C.Compute(bytes.AsSpan(0, end)));
        return bytes;
    }

    /// <summary>
    /// Writes the identity of the member's stream into the three reserved bytes of a term record. Release 0.1.0 wrote 0 there.
    /// </summary>
    public static void WriteIdentity(byte[] bytes, StreamIdentity identity)
    {
        bytes[1] = (byte)identity.Value;
        bytes[2] = (byte)(identity.Value >> 8);
        bytes[3] = (byte)(identity.Value >> 16);
    }

    /// <summary>Reads the identity of the member's stream from the three reserved bytes of a term record; 0 means unknown.</summary>
    public static StreamIdentity ReadIdentity(byte[] bytes) => new(BinaryPrimitives.ReadUInt32LittleEndian(bytes) >> 8);

    /// <summary>
    /// Checks a record's checksum and version, and that its content has at least <paramref name="least"/> bytes. Returns what is wrong, or
    /// null if the record is valid.
    /// </summary>
    public static string? WhyBad(byte[] bytes, int least)
    {
        if (bytes.Length < Prefix + least + Crc)
        {
            return $"{bytes.Length} bytes";
        }

        if (!HasItsChecksum(bytes))
        {
            return "a wrong checksum";
        }

        return bytes[0] == Version ? null : $"format version {bytes[0]}";
    }

    /// <summary>
    /// Returns whether the CRC32C at the end of a record matches the bytes before it. The record must be long enough for one.
    /// </summary>
    public static bool HasItsChecksum(byte[] bytes)
    {
        int end = bytes.Length - Crc;
        return BinaryPrimitives.ReadUInt32LittleEndian(bytes.AsSpan(end)) == Crc32C.Compute(bytes.AsSpan(0, end));
    }
}
