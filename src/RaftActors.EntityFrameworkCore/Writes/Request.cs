namespace RaftActors.EntityFrameworkCore.Writes;

/// <summary>
/// A command of a <see cref="RaftDatabase"/>, as it is stored in the Raft log. Logs and backups keep it, so its byte format never changes.
/// </summary>
/// <remarks>
/// A byte 0 and a <see cref="WriteRequest"/>; or a <see cref="LockAction"/>, the ticket in 8 bytes, and the count. From version 2 on, also
/// a byte 5 and a <see cref="PartRequest"/>; or a byte 6, an <see cref="Upload"/>, and a write without steps.
/// </remarks>
internal abstract record Request
{
    /// <summary>
    /// The first byte of an encoded <see cref="WriteRequest"/> that carries its own steps. The values 1 to 4 are those of
    /// <see cref="LockAction"/>.
    /// </summary>
    private const byte WriteKind = 0;

    /// <summary>The first byte of an encoded <see cref="PartRequest"/>.</summary>
    private const byte PartKind = 5;

    /// <summary>The first byte of an encoded <see cref="WriteRequest"/> whose steps were sent before, in parts.</summary>
    private const byte UploadedKind = 6;

    /// <summary>Decodes a log entry's command. Its first byte says which kind of request it is.</summary>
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

    /// <summary>Returns the request's bytes for the log.</summary>
    public byte[] Encode() => Binary.Write(this, Write);

    /// <summary>Returns the length of the encoded request, without allocating memory for its bytes.</summary>
    public long CountBytes()
    {
        using SinkStream counter = new();
        using BinaryWriter to = Binary.WriterOf(counter);
        Write(to, this);
        return counter.Length;
    }

    /// <summary>
    /// Reads the entry that commits a large write: the <see cref="Upload"/>, which names the parts that were sent before with its steps,
    /// and then the write itself. That must be a transaction's commit without a list of changed rows; anything else is a format error.
    /// </summary>
    private static WriteRequest ReadUploaded(BinaryReader from)
    {
        Upload upload = Upload.Read(from);
        return WriteFormat.Read(from) is { Draft.Rows: null } commit ? commit with { Upload = upload } : throw new FormatException();
    }

    /// <summary>Writes a request: one byte for its kind, and then its content.</summary>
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
