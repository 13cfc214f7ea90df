namespace RaftActors.EntityFrameworkCore.Writes;

/// <summary>A command of a <see cref="RaftDatabase"/>. Logs keep it, so its bytes never change.</summary>
/// <remarks>
/// A byte 0 and a <see cref="WriteRequest"/>; or a <see cref="LockAction"/>, the ticket in 8 bytes, and the count. From version 2 on, also
/// a byte 5 and a <see cref="PartRequest"/>; or a byte 6, an <see cref="Upload"/>, and a write without steps.
/// </remarks>
internal abstract record Request
{
    private const byte WriteKind = 0;
    private const byte PartKind = 5;
    private const byte UploadedKind = 6;

    /// <exception cref="CommandRejectedException">The bytes are no request.</exception>
    public static Request Decode(byte[] bytes)
    {
        try
        {
            return Binary.Read<Request>(bytes, static from => from.ReadByte() switch
            {
                WriteKind => WriteFormat.Read(from),
                PartKind => PartRequest.Read(from),
                UploadedKind => ReadUploaded(from),
                var kind when Enum.IsDefined((LockAction)kind) =>
                    new LockRequest((LockAction)kind, new(from.ReadInt64(), from.Read7BitEncodedInt64())),
                _ => throw new FormatException(),
            });
        }
        catch (Exception e) when (e is IOException or FormatException or ArgumentException)
        {
            throw new CommandRejectedException("This stream takes commands only from a DbContext with UseRaft.");
        }
    }

    public byte[] Encode() => Binary.Write(this, Write);

    /// <summary>The length that <see cref="Encode"/> would return, found without that memory.</summary>
    public long CountBytes()
    {
        using SinkStream counter = new();
        using BinaryWriter to = Binary.WriterOf(counter);
        Write(to, this);
        return counter.Length;
    }

    private static WriteRequest ReadUploaded(BinaryReader from)
    {
        Upload upload = Upload.Read(from);
        return WriteFormat.Read(from) is { Draft.Rows: null } commit ? commit with { Upload = upload } : throw new FormatException();
    }

    private static void Write(BinaryWriter to, Request request)
    {
        switch (request)
        {
            case LockRequest(var action, var turn):
                to.Write((byte)action);
                to.Write(turn.Ticket);
                to.Write7BitEncodedInt64(turn.Count);
                break;
            case PartRequest part:
                to.Write(PartKind);
                part.Write(to);
                break;
            case WriteRequest { Upload: { } upload } commit:
                to.Write(UploadedKind);
                upload.Write(to);
                WriteFormat.Write(to, commit);
                break;
            default:
                to.Write(WriteKind);
                WriteFormat.Write(to, (WriteRequest)request);
                break;
        }
    }
}
