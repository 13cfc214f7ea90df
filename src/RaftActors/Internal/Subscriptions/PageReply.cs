using System.Buffers.Binary;
using RaftActors.Features.Tables;

namespace RaftActors.Internal.Subscriptions;

/// <summary>The answer to a <see cref="PageQuery"/>. A command that is larger than a frame comes in several, from any members.</summary>
/// <remarks>
/// Little-endian: <see cref="PageStatus"/> 1, index 8, size of the page 4, its CRC-32C 4, then its bytes from the query's offset. A page
/// has, for each command, its index 8, its entry as a block and its events as a block (<see cref="TableFormat"/>).
/// </remarks>
/// <param name="Status">What it says.</param>
/// <param name="Index">The last index that the page covers, or else where the log starts or continues.</param>
/// <param name="Size">The size of the whole page.</param>
/// <param name="Checksum">Tells whether two parts belong to the same page.</param>
/// <param name="Part">The part in this reply.</param>
internal sealed record PageReply(PageReply.PageStatus Status, LogIndex Index, int Size, uint Checksum, ReadOnlyMemory<byte> Part)
{
    private const int HeadSize = 17;
    private const int MaxCommandOverhead = 18;

    internal enum PageStatus : byte
    {
        /// <summary>Without news, the page is empty and its index is the client's position.</summary>
        Page = 0,
        Compacted = 1,
        Lost = 2,
    }

    public static ReadAnswer Encode(PageQuery query, PendingCommandPage.Outcome outcome, int maxBytes) => outcome switch
    {
        PendingCommandPage.Found { Page.GapEnd: { } next } => Reply(PageStatus.Lost, next),
        PendingCommandPage.Found found => Encode(found.Page, query.Offset, maxBytes - HeadSize),
        PendingCommandPage.Compacted compacted => Reply(PageStatus.Compacted, compacted.Earliest),
        PendingCommandPage.NotReached => Reply(PageStatus.Page, query.After),
        PendingCommandPage.Failed failed => new ReadFailed(failed.Reason, NodeId.None, failed.MayPass),
        _ => new ReadFailed("the member is busy or stopping", NodeId.None, CanRetry: true),
    };

    /// <exception cref="RaftActorsException">A byte state machine has answered.</exception>
    public static PageReply Decode(ReadOnlyMemory<byte> reply) => reply.Span is [<= (byte)PageStatus.Lost, ..] && reply.Length >= HeadSize
        ? new(
            (PageStatus)reply.Span[0],
            new LogIndex(BinaryPrimitives.ReadInt64LittleEndian(reply.Span[1..])),
            BinaryPrimitives.ReadInt32LittleEndian(reply.Span[9..]),
            BinaryPrimitives.ReadUInt32LittleEndian(reply.Span[13..]),
            reply[HeadSize..])
        : throw new RaftActorsException("The stream does not serve subscriptions: its state machine takes bytes, not typed commands.");

    public static IEnumerable<AppliedEntry> Commands(MemoryStream page)
    {
        BinaryReader from = new(page);
        for (page.Position = 0; page.Position < page.Length;)
        {
            yield return new(new LogIndex(from.ReadInt64()), from.ReadBlock(), from.ReadBlock() is [_, ..] events ? events : null);
        }
    }

    private static ReadCompleted Encode(CommandPage page, int offset, int room)
    {
        using MemoryStream bytes = new();
        using BinaryWriter to = new(bytes);
        LogIndex last = page.Last, written = default;
        foreach ((LogIndex index, ReadOnlyMemory<byte> entry, byte[]? events) in page.Commands())
        {
            if (bytes.Length > 0 && bytes.Length + MaxCommandOverhead + entry.Length + (events?.Length ?? 0) > room)
            {
                last = written;
                break;
            }

            to.Write((written = index).Value);
            to.Write7BitEncodedInt(entry.Length);
            to.Write(entry.Span);
            to.WriteBlock(events ?? []);
        }

        return Reply(PageStatus.Page, last, bytes.GetBuffer().AsSpan(0, (int)bytes.Length), offset, room);
    }

    private static ReadCompleted Reply(PageStatus status, LogIndex index, ReadOnlySpan<byte> page = default, int offset = 0, int room = 0)
    {
        ReadOnlySpan<byte> rest = page[Math.Min(offset, page.Length)..];
        byte[] reply = [.. new byte[HeadSize], .. rest[..Math.Min(rest.Length, room)]];
        reply[0] = (byte)status;
        BinaryPrimitives.WriteInt64LittleEndian(reply.AsSpan(1), index.Value);
        BinaryPrimitives.WriteInt32LittleEndian(reply.AsSpan(9), page.Length);
        BinaryPrimitives.WriteUInt32LittleEndian(reply.AsSpan(13), Crc32C.Compute(page));
        return new ReadCompleted(reply, index);
    }
}
