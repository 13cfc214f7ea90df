namespace RaftActors.EntityFrameworkCore.Writes;

/// <summary>A command of a <see cref="RaftDatabase"/>. Logs keep it, so its bytes never change.</summary>
/// <remarks>A byte 0 and a <see cref="WriteRequest"/>; or a <see cref="LockAction"/>, the ticket in 8 bytes, and the count.</remarks>
internal abstract record Request
{
    private const byte WriteKind = 0;

    /// <exception cref="CommandRejectedException">The bytes are no request.</exception>
    public static Request Decode(byte[] bytes)
    {
        try
        {
            return Binary.Read<Request>(bytes, static from => from.ReadByte() switch
            {
                WriteKind => WriteFormat.Read(from),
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

    public byte[] Encode() => Binary.Write(this, static (to, request) =>
    {
        if (request is LockRequest(var action, var turn))
        {
            to.Write((byte)action);
            to.Write(turn.Ticket);
            to.Write7BitEncodedInt64(turn.Count);
        }
        else
        {
            to.Write(WriteKind);
            WriteFormat.Write(to, (WriteRequest)request);
        }
    });
}
