using System.Buffers.Binary;
using RaftActors.Features.Tables;

namespace RaftActors.Internal.Client.Readers;

/// <summary>
/// The answer to a <see cref="PageQuery"/>. A page comes in several, from any members, only if its events exceed
/// <c>max-message-bytes</c>.
/// </summary>
/// <remarks>
/// Little-endian: <see cref="PageStatus"/> 1, index 8, size of the page 4, its CRC-32C 4, then its bytes from the query's offset. A page
/// has, for each command, its index 8, its entry as a block and its events as a block (<see cref="TableFormat"/>). The latter is
/// <see cref="Features.Readers.CommandEvents.Both"/>.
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

    /// <param name="query">What was asked.</param>
    /// <param name="outcome">What the member has found.</param>
    /// <param name="maxBytes">The largest reply.</param>
    /// <param name="onSplit">Gets the whole page if further parts of it follow.</param>
    public static ReadAnswer Encode(PageQuery query, PendingCommandPage.Outcome outcome, int maxBytes, Action<PageReply>? onSplit = null)
    {
        if (outcome is PendingCommandPage.Found { Page: { GapEnd: null } page })
        {
            PageReply whole = Whole(page, Math.Min(maxBytes, CommandPage.MaxBytes) - HeadSize);
            if (!whole.IsLastPart(query.Offset, maxBytes))
            {
                onSplit?.Invoke(whole);
            }

            return whole.EncodePart(query.Offset, maxBytes);
        }

        return outcome switch
        {
            PendingCommandPage.Found { Page.GapEnd: { } next } => Empty(PageStatus.Lost, next),
            PendingCommandPage.Compacted compacted => Empty(PageStatus.Compacted, compacted.Earliest),
            PendingCommandPage.NotReached => Empty(PageStatus.Page, query.After),
            PendingCommandPage.Failed failed => new ReadFailed(failed.Reason, NodeId.None, failed.MayPass),
            _ => new ReadFailed("the member is busy or stopping", NodeId.None, CanRetry: true),
        };
    }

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

    /// <summary>For a whole page.</summary>
    public bool IsLastPart(int offset, int maxBytes) => Size - offset <= maxBytes - HeadSize;

    /// <inheritdoc cref="IsLastPart"/>
    public ReadCompleted EncodePart(int offset, int maxBytes)
    {
        ReadOnlySpan<byte> rest = Part.Span[Math.Min(offset, Size)..];
        byte[] reply = [.. new byte[HeadSize], .. rest[..Math.Min(rest.Length, maxBytes - HeadSize)]];
        reply[0] = (byte)Status;
        BinaryPrimitives.WriteInt64LittleEndian(reply.AsSpan(1), Index.Value);
        BinaryPrimitives.WriteInt32LittleEndian(reply.AsSpan(9), Size);
        BinaryPrimitives.WriteUInt32LittleEndian(reply.AsSpan(13), Checksum);
        return new ReadCompleted(reply, Index);
    }

    private static ReadCompleted Empty(PageStatus status, LogIndex index) => Of(status, index, default).EncodePart(0, HeadSize);

    private static PageReply Of(PageStatus status, LogIndex index, ReadOnlyMemory<byte> page) =>
        new(status, index, page.Length, Crc32C.Compute(page.Span), page);

    private static PageReply Whole(CommandPage page, int room)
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

        return Of(PageStatus.Page, last, bytes.GetBuffer().AsMemory(0, (int)bytes.Length));
    }
}
