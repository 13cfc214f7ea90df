using System.Buffers.Binary;
using System.Diagnostics.CodeAnalysis;
using RaftActors.Internal.Network.Compression;
using RaftActors.Remoting;

namespace RaftActors.Internal.Network.Frames;

/// <summary>
/// Encodes the messages of the Raft protocol as peer frames, and decodes their bodies. Numbers are little-endian. Each layout is described
/// at its encoder, with sizes in bytes, and may only be extended.
/// </summary>
internal static class PeerBody
{
    /// <summary>
    /// The bytes to leave free before a new batch, so that <see cref="EncodeInPlace"/> can build an append around it without a copy: the
    /// longest header, the append's fixed fields, and the batch's length.
    /// </summary>
    public const int AppendPrefixSize = PeerFrameHeader.MaxSize + AppendFieldsSize + sizeof(uint);

    /// <summary>The bytes of an append's body before its batches: token 8, previous term 8, commit index 8, and batch count 4.</summary>
    private const int AppendFieldsSize = 28;

    /// <summary>
    /// A flag of an accepted append reply: the follower takes no entries for now, for example because it has too much to apply.
    /// </summary>
    private const long FlagBusy = 1;

    /// <summary>
    /// A flag of an accepted append reply: the follower accepts appends without a destination, so the leader may send it the same frame as
    /// other followers.
    /// </summary>
    private const long FlagTakesUnaddressed = 2;

    /// <summary>
    /// A flag of an accepted append reply: the follower has applied all that is committed, so the idle stream may quiesce, that is, stop
    /// its heartbeats.
    /// </summary>
    private const long FlagMayQuiesce = 4;

    /// <summary>A flag of an accepted append reply: the follower can read compressed batches and frames.</summary>
    private const long FlagReadsCompressed = 8;

    /// <summary>
    /// A flag of an accepted append reply: the follower's fitness to lead is <see cref="Fitness.Impaired"/>, for example because its disk
    /// is slow. A leader prefers other successors.
    /// </summary>
    private const long FlagImpaired = 16;

    /// <summary>
    /// A flag of an accepted append reply: the follower's state machine has stopped, or the follower is shutting down, so it should not be
    /// asked to lead.
    /// </summary>
    private const long FlagStopped = 32;

    /// <summary>A flag of an accepted append reply: the follower is short of disk space.</summary>
    private const long FlagDiskFull = 64;

    /// <summary>The bytes of a vote request's body: flags 1, and the term of the candidate's last entry 8.</summary>
    private const int VoteSize = 9;

    /// <summary>
    /// The bytes of a vote request's body from a candidate that joined the stream later: 16 more, for the term and index of the entry that
    /// added it.
    /// </summary>
    private const int VoteSizeWithTenure = 25;

    /// <summary>A flag of a vote request and of its reply: this is a pre-vote, which changes nobody's term.</summary>
    private const byte FlagPreVote = 1;

    /// <summary>A flag of a vote request: the leader has asked for this election, to transfer its leadership.</summary>
    private const byte FlagTransfer = 2;

    /// <summary>A flag of a vote reply: the voter knows that the candidate has been removed from the stream.</summary>
    private const byte FlagCandidateIsRemoved = 2;

    /// <summary>Encodes any message of the Raft protocol as one frame, with header and checksum. Batches are not compressed.</summary>
    public static PeerFrame Encode(PeerMessage message, StreamId stream, NodeId from, NodeId to, FrameIdentity identity = default) =>
        message switch
        {
            AppendEntries append => Encode(append, stream, from, to, identity, compressed: false),
            AppendEntriesReply reply => EncodeAppendReply(reply, stream, from, to, identity),
            RequestVote request => EncodeVote(request, stream, from, to, identity),
            RequestVoteReply reply => EncodeVoteReply(reply, stream, from, to, identity),
            TimeoutNow request => EncodeTimeoutNow(request, stream, from, to, identity),
            ReadIndexRequest request => EncodeReadIndex(request, stream, from, to, identity),
            ReadIndexReply reply => EncodeReadIndexReply(reply, stream, from, to, identity),
            InstallSnapshot install => SnapshotBody.Encode(install, stream, from, to, identity),
            InstallSnapshotReply reply => SnapshotBody.Encode(reply, stream, from, to, identity),
            RecoveryNotice notice => EncodeRecoveryNotice(notice, stream, from, to, identity),
            Introduction introduction => IntroductionBody.Encode(introduction, stream, from, to, identity),
            _ => throw new ArgumentException($"There is no frame for a {message.GetType().Name}.", nameof(message)),
        };

    /// <summary>
    /// Decodes the body of a frame into a message of the Raft protocol; false if it is malformed, or no such message. Lengths and ranges
    /// are checked before they are used, and uncompressed entries are not copied.
    /// </summary>
    /// <param name="header">The frame's header.</param>
    /// <param name="body">The frame's body.</param>
    /// <param name="message">The decoded message; null on failure.</param>
    /// <param name="error">What is wrong with the body; null on success.</param>
    /// <param name="maxBytes">The maximum size of the entries after decompression.</param>
    public static bool TryDecode(
        in PeerFrameHeader header,
        ReadOnlyMemory<byte> body,
        [NotNullWhen(true)] out PeerMessage? message,
        [NotNullWhen(false)] out string? error,
        int maxBytes = int.MaxValue)
    {
        message = null;
        error = null;
        switch (header.Type)
        {
            case PeerFrameType.AppendEntries:
                return TryDecodeAppend(header, body, maxBytes, out message, out error);
            case PeerFrameType.AppendEntriesReply:
                return TryDecodeAppendReply(header, body.Span, out message, out error);
            case PeerFrameType.RequestVote:
                return TryDecodeVote(header, body.Span, out message, out error);
            case PeerFrameType.RequestVoteReply:
                return TryDecodeVoteReply(header, body.Span, out message, out error);
            case PeerFrameType.TimeoutNow:
                return TryDecodeTimeoutNow(header, body.Span, out message, out error);
            case PeerFrameType.ReadIndexRequest or PeerFrameType.ReadIndexReply:
                return TryDecodeReadIndex(header, body.Span, out message, out error);
            case PeerFrameType.SnapshotBlock:
                return SnapshotBody.TryDecodeBlock(header, body, out message, out error);
            case PeerFrameType.SnapshotBlockReply:
                return SnapshotBody.TryDecodeReply(header, body.Span, out message, out error);
            case PeerFrameType.RecoveryNotice:
                return TryDecodeRecoveryNotice(header, body.Span, out message, out error);
            case PeerFrameType.Introduction:
                return IntroductionBody.TryDecode(header, body.Span, out message, out error);
            default:
                error = $"type {(byte)header.Type} is not a message of the protocol";
                return false;
        }
    }

    /// <summary>
    /// Encodes an append into a new frame, with copies of its batches. Those that have a compressed form are sent in it if
    /// <paramref name="compressed"/> is true, which the peer must have announced that it reads.
    /// </summary>
    /// <remarks>
    /// Header: the index is the previous index, and "accepted" tells the stream to quiesce. Body: token 8, previous term 8, commit index 8,
    /// batch count 4, and then for each batch its length 4 and its bytes as they are in the log.
    /// </remarks>
    public static PeerFrame Encode(AppendEntries append, StreamId stream, NodeId from, NodeId to, FrameIdentity identity, bool compressed)
    {
        int size = AppendFieldsSize;
        foreach (EntryBatch batch in append.Batches)
        {
            size = checked(size + 4 + BytesOf(batch).Length);
        }

        PeerFrameHeader header = new(
            PeerFrameType.AppendEntries, from, to, append.Term, append.Previous.Index, append.Quiesces, stream, identity);
        byte[] frame = header.Allocate(size);
        Span<byte> body = frame.AsSpan(header.Length);
        WriteAppendFields(append, body);
        int at = AppendFieldsSize;
        foreach (EntryBatch batch in append.Batches)
        {
            ReadOnlyMemory<byte> bytes = BytesOf(batch);
            BinaryPrimitives.WriteUInt32LittleEndian(body[at..], (uint)bytes.Length);
            bytes.Span.CopyTo(body[(at + 4)..]);
            at += 4 + bytes.Length;
        }

        return PeerFrameHeader.Seal(frame);

        ReadOnlyMemory<byte> BytesOf(EntryBatch batch) => compressed ? BatchPacking.Shortest(batch) : batch.Encoded;
    }

    /// <summary>
    /// Encodes an append of a single batch in the free bytes before that batch, so that the batch's array becomes the frame, without a
    /// copy. The frame has no destination, so that it can go to every peer that needs this append.
    /// </summary>
    /// <returns>
    /// Null if the append has not exactly one batch, or the batch has no such free bytes, or they are already used. Each peer then needs a
    /// frame of its own.
    /// </returns>
    public static PeerFrame? EncodeInPlace(AppendEntries append, StreamId stream, NodeId from, FrameIdentity identity)
    {
        if (append.Batches.Count != 1 || !append.Batches[0].TryTakeRoom(AppendPrefixSize, out byte[]? frame))
        {
            return null;
        }

        PeerFrameHeader header = new(
            PeerFrameType.AppendEntries, from, NodeId.None, append.Term, append.Previous.Index, false, stream, identity);
        header.WriteLongest(frame);
        Span<byte> body = frame.AsSpan(PeerFrameHeader.MaxSize);
        WriteAppendFields(append, body);
        BinaryPrimitives.WriteUInt32LittleEndian(body[AppendFieldsSize..], (uint)append.Batches[0].Encoded.Length);
        return PeerFrameHeader.Seal(frame);
    }

    /// <summary>
    /// Encodes an append reply that, if it is an accepted one, also announces what this member supports: it takes appends without a
    /// destination, and reads compressed data. A leader of release 0.7.0 sends neither without that. <paramref name="run"/> is a random
    /// number that changes when this member restarts, so that the leader notices that; see <see cref="SenderRunOf"/>.
    /// </summary>
    public static PeerFrame EncodeWithAbilities(
        AppendEntriesReply reply, StreamId stream, NodeId from, NodeId to, FrameIdentity identity, int run = 0) =>
        EncodeAppendReply(reply, stream, from, to, identity, takesUnaddressed: true, run);

    /// <summary>
    /// Reads the sender's run from the body of an accepted append reply: a positive number, in the upper half of the flags, that changes
    /// when the sender restarts.
    /// </summary>
    public static int SenderRunOf(ReadOnlySpan<byte> reply) => BinaryPrimitives.ReadInt32LittleEndian(reply[20..]);

    /// <summary>Writes the fixed fields at the start of an append's body: token, previous term, commit index and batch count.</summary>
    private static void WriteAppendFields(AppendEntries append, Span<byte> body)
    {
        BinaryPrimitives.WriteUInt64LittleEndian(body, append.Token);
        BinaryPrimitives.WriteInt64LittleEndian(body[8..], append.Previous.Term.Value);
        BinaryPrimitives.WriteInt64LittleEndian(body[16..], append.Commit.Value);
        BinaryPrimitives.WriteUInt32LittleEndian(body[24..], (uint)append.Batches.Count);
    }

    /// <summary>
    /// Decodes the body of an append, and verifies its fields and batches. <paramref name="maxBytes"/> limits the total size to which
    /// compressed batches may expand.
    /// </summary>
    private static bool TryDecodeAppend(
        in PeerFrameHeader header,
        ReadOnlyMemory<byte> body,
        int maxBytes,
        [NotNullWhen(true)] out PeerMessage? message,
        [NotNullWhen(false)] out string? error)
    {
        message = null;
        ReadOnlySpan<byte> span = body.Span;
        if (span.Length < AppendFieldsSize)
        {
            error = $"append entries of {span.Length} bytes";
            return false;
        }

        ulong token = BinaryPrimitives.ReadUInt64LittleEndian(span);
        Term previousTerm = new(BinaryPrimitives.ReadInt64LittleEndian(span[8..]));
        long commit = BinaryPrimitives.ReadInt64LittleEndian(span[16..]);
        uint count = BinaryPrimitives.ReadUInt32LittleEndian(span[24..]);
        uint maxCount = (uint)(span.Length - AppendFieldsSize) / (4 + EntryBatch.HeaderSize);
        bool isPreviousTermValid = previousTerm.Value >= 0 && previousTerm <= header.Term;
        if (!isPreviousTermValid || commit < 0 || count > maxCount)
        {
            error = $"append entries with previous term {previousTerm}, commit {commit} and {count} batches";
            return false;
        }

        EntryBatch[] batches = count == 0 ? [] : new EntryBatch[count];
        EntryId previous = new(previousTerm, header.Index);
        if (!TryDecodeBatches(body[AppendFieldsSize..], previous, header.Term, maxBytes, batches, out error))
        {
            return false;
        }

        message = new AppendEntries(header.Term, token, previous, new LogIndex(commit), batches) { Quiesces = header.Accepted };
        return true;
    }

    /// <summary>
    /// Fills <paramref name="batches"/> from the length-prefixed batches of an append, which must use up <paramref name="bytes"/> exactly.
    /// Each batch must directly follow the entry before it, with a term between that entry's and the sender's.
    /// </summary>
    private static bool TryDecodeBatches(
        ReadOnlyMemory<byte> bytes,
        EntryId previous,
        Term senderTerm,
        int maxBytes,
        EntryBatch[] batches,
        [NotNullWhen(false)] out string? error)
    {
        ReadOnlySpan<byte> span = bytes.Span;
        int at = 0;
        for (int i = 0; i < batches.Length; i++)
        {
            if (!BinaryPrimitives.TryReadUInt32LittleEndian(span[at..], out uint length) || length > (uint)(span.Length - at - 4))
            {
                error = $"batch {i} runs over the end";
                return false;
            }

            if (!BatchPacking.TryDecode(bytes.Slice(at + 4, (int)length), maxBytes, out EntryBatch? batch, out error))
            {
                return false;
            }

            maxBytes -= BatchPacking.IsPacked(batch) ? batch.Encoded.Length : 0;
            if (batch.FirstIndex != previous.Index.Next || batch.Term < previous.Term || batch.Term > senderTerm)
            {
                error = $"batch {batch} does not follow {previous} in term {senderTerm}";
                return false;
            }

            batches[i] = batch;
            previous = batch.LastId;
            at += 4 + (int)length;
        }

        error = at == span.Length ? null : $"{span.Length - at} bytes after the last batch";
        return error is null;
    }

    /// <summary>
    /// Encodes a follower's reply to an append. The header has the follower's current index, and whether it has accepted. The body has the
    /// token 8, and then either the applied index 8 and flags 8 if it has accepted, or the conflict hint's term 8 and index 8 if not.
    /// </summary>
    private static PeerFrame EncodeAppendReply(
        AppendEntriesReply reply, StreamId stream, NodeId from, NodeId to, FrameIdentity identity,
        bool takesUnaddressed = false, int run = 0)
    {
        PeerFrameHeader header = new(
            PeerFrameType.AppendEntriesReply, from, to, reply.Term, reply.CurrentIndex, reply.Accepted, stream, identity);
        byte[] frame = header.Allocate(24);
        Span<byte> body = frame.AsSpan(header.Length);
        BinaryPrimitives.WriteUInt64LittleEndian(body, reply.Token);
        if (reply.Accepted)
        {
            BinaryPrimitives.WriteInt64LittleEndian(body[8..], reply.Applied.Value);
            BinaryPrimitives.WriteInt64LittleEndian(body[16..], AcceptedFlagsOf(reply, takesUnaddressed) | ((long)run << 32));
        }
        else
        {
            BinaryPrimitives.WriteInt64LittleEndian(body[8..], reply.ConflictHint.Term.Value);
            BinaryPrimitives.WriteInt64LittleEndian(body[16..], reply.ConflictHint.Index.Value);
        }

        return PeerFrameHeader.Seal(frame);
    }

    /// <summary>
    /// Returns the flags of an accepted append reply: the follower's condition and, if <paramref name="takesUnaddressed"/> is true, that it
    /// takes appends without a destination and reads compressed data.
    /// </summary>
    private static long AcceptedFlagsOf(AppendEntriesReply reply, bool takesUnaddressed) =>
        (reply.Busy ? FlagBusy : 0)
        | (takesUnaddressed ? FlagTakesUnaddressed | FlagReadsCompressed : 0)
        | (reply.MayQuiesce ? FlagMayQuiesce : 0)
        | (reply.IsDiskFull ? FlagDiskFull : 0)
        | reply.Fitness switch { Fitness.Impaired => FlagImpaired, Fitness.Stopped => FlagStopped, _ => 0 };

    /// <summary>Returns a follower's fitness to lead from the flags of its accepted append reply. The worst flag counts.</summary>
    private static Fitness FitnessOf(long flags)
    {
        if ((flags & FlagStopped) != 0)
        {
            return Fitness.Stopped;
        }

        return (flags & FlagImpaired) != 0 ? Fitness.Impaired : Fitness.Fit;
    }

    /// <summary>
    /// Decodes a follower's reply to an append. The two numbers after the token are the applied index and the flags if the append was
    /// accepted, and otherwise the term and index of the conflict hint.
    /// </summary>
    private static bool TryDecodeAppendReply(
        in PeerFrameHeader header,
        ReadOnlySpan<byte> body,
        [NotNullWhen(true)] out PeerMessage? message,
        [NotNullWhen(false)] out string? error)
    {
        message = null;
        if (!HasLength(body, 24, out error))
        {
            return false;
        }

        ulong token = BinaryPrimitives.ReadUInt64LittleEndian(body);
        long first = BinaryPrimitives.ReadInt64LittleEndian(body[8..]);
        long second = BinaryPrimitives.ReadInt64LittleEndian(body[16..]);
        if (first < 0 || second < 0)
        {
            error = $"conflict hint {first}:{second}";
            return false;
        }

        message = header.Accepted
            ? new AppendEntriesReply(header.Term, token, true, header.Index, Applied: new LogIndex(first), Busy: (second & FlagBusy) != 0)
            {
                IsDiskFull = (second & FlagDiskFull) != 0,
                MayQuiesce = (second & FlagMayQuiesce) != 0,
                Fitness = FitnessOf(second),
            }
            : new AppendEntriesReply(header.Term, token, false, header.Index, new EntryId(new Term(first), new LogIndex(second)));
        return true;
    }

    /// <summary>
    /// Encodes a candidate's request for a vote or pre-vote. The header has the index of its last entry. The body has flags 1 and that
    /// entry's term 8, and for a candidate that joined the stream later, the id of the entry that added it 16.
    /// </summary>
    private static PeerFrame EncodeVote(RequestVote request, StreamId stream, NodeId from, NodeId to, FrameIdentity identity)
    {
        PeerFrameHeader header = new(PeerFrameType.RequestVote, from, to, request.Term, request.LastEntry.Index, false, stream, identity);
        byte[] frame = header.Allocate(request.Joined == EntryId.Zero ? VoteSize : VoteSizeWithTenure);
        Span<byte> body = frame.AsSpan(header.Length);
        body[0] = (byte)((request.PreVote ? FlagPreVote : 0) | (request.Transfer ? FlagTransfer : 0));
        BinaryPrimitives.WriteInt64LittleEndian(body[1..], request.LastEntry.Term.Value);
        if (request.Joined != EntryId.Zero)
        {
            EntryIdBytes.Write(body[9..], request.Joined);
        }

        return PeerFrameHeader.Seal(frame);
    }

    /// <summary>
    /// Decodes a request for a vote or pre-vote, with or without the entry that added the candidate. It refuses unknown flags, and a last
    /// term above the request's own.
    /// </summary>
    private static bool TryDecodeVote(
        in PeerFrameHeader header,
        ReadOnlySpan<byte> body,
        [NotNullWhen(true)] out PeerMessage? message,
        [NotNullWhen(false)] out string? error)
    {
        message = null;
        bool hasJoined = body.Length == VoteSizeWithTenure;
        if (!HasLength(body, hasJoined ? VoteSizeWithTenure : VoteSize, out error))
        {
            return false;
        }

        long lastTerm = BinaryPrimitives.ReadInt64LittleEndian(body[1..]);
        bool hasUnknownFlags = (body[0] & ~(FlagPreVote | FlagTransfer)) != 0;
        if (hasUnknownFlags || lastTerm < 0 || lastTerm > header.Term.Value)
        {
            error = $"vote request with flags 0x{body[0]:x2} and last term {lastTerm}";
            return false;
        }

        EntryId lastEntry = new(new Term(lastTerm), header.Index);
        message = new RequestVote(header.Term, lastEntry, PreVote: (body[0] & FlagPreVote) != 0, Transfer: (body[0] & FlagTransfer) != 0)
        {
            Joined = hasJoined ? EntryIdBytes.Read(body[9..]) : EntryId.Zero,
        };
        return true;
    }

    /// <summary>
    /// Encodes a voter's reply. The header says whether the vote is granted. The body has flags 1, and the term of the request that it
    /// answers 8.
    /// </summary>
    private static PeerFrame EncodeVoteReply(RequestVoteReply reply, StreamId stream, NodeId from, NodeId to, FrameIdentity identity)
    {
        PeerFrameHeader header = new(PeerFrameType.RequestVoteReply, from, to, reply.Term, LogIndex.Zero, reply.Granted, stream, identity);
        byte[] frame = header.Allocate(9);
        Span<byte> body = frame.AsSpan(header.Length);
        body[0] = (byte)((reply.PreVote ? FlagPreVote : 0) | (reply.CandidateIsRemoved ? FlagCandidateIsRemoved : 0));
        BinaryPrimitives.WriteInt64LittleEndian(body[1..], reply.RequestTerm.Value);
        return PeerFrameHeader.Seal(frame);
    }

    /// <summary>
    /// Decodes a voter's reply to a request for a vote or pre-vote. It refuses unknown flags and a negative request term.
    /// </summary>
    private static bool TryDecodeVoteReply(
        in PeerFrameHeader header,
        ReadOnlySpan<byte> body,
        [NotNullWhen(true)] out PeerMessage? message,
        [NotNullWhen(false)] out string? error)
    {
        message = null;
        if (!HasLength(body, 9, out error))
        {
            return false;
        }

        long requestTerm = BinaryPrimitives.ReadInt64LittleEndian(body[1..]);
        bool hasUnknownFlags = (body[0] & ~(FlagPreVote | FlagCandidateIsRemoved)) != 0;
        if (hasUnknownFlags || requestTerm < 0)
        {
            error = $"vote reply with flags 0x{body[0]:x2} and request term {requestTerm}";
            return false;
        }

        bool isPreVote = (body[0] & FlagPreVote) != 0;
        bool isCandidateRemoved = (body[0] & FlagCandidateIsRemoved) != 0;
        message = new RequestVoteReply(header.Term, new Term(requestTerm), isPreVote, header.Accepted, isCandidateRemoved);
        return true;
    }

    /// <summary>
    /// Encodes a follower's request for a read index. The body is the 8 bytes of its context, by which it recognizes the reply.
    /// </summary>
    private static PeerFrame EncodeReadIndex(ReadIndexRequest request, StreamId stream, NodeId from, NodeId to, FrameIdentity identity)
    {
        PeerFrameHeader header = new(PeerFrameType.ReadIndexRequest, from, to, request.Term, LogIndex.Zero, false, stream, identity);
        byte[] frame = header.Allocate(8);
        BinaryPrimitives.WriteUInt64LittleEndian(frame.AsSpan(header.Length), request.Context);
        return PeerFrameHeader.Seal(frame);
    }

    /// <summary>
    /// Encodes the answer to a request for a read index. The header has that index, and whether the request was accepted. The body repeats
    /// the 8 bytes of the request's context.
    /// </summary>
    private static PeerFrame EncodeReadIndexReply(ReadIndexReply reply, StreamId stream, NodeId from, NodeId to, FrameIdentity identity)
    {
        PeerFrameHeader header = new(PeerFrameType.ReadIndexReply, from, to, reply.Term, reply.Index, reply.Accepted, stream, identity);
        byte[] frame = header.Allocate(8);
        BinaryPrimitives.WriteUInt64LittleEndian(frame.AsSpan(header.Length), reply.Context);
        return PeerFrameHeader.Seal(frame);
    }

    /// <summary>
    /// Encodes the notice that an operator has forced a recovery, which replaces the membership after the quorum was lost. The body is that
    /// membership, as <see cref="MembershipCodec"/> writes it.
    /// </summary>
    private static PeerFrame EncodeRecoveryNotice(RecoveryNotice notice, StreamId stream, NodeId from, NodeId to, FrameIdentity identity)
    {
        byte[] membership = MembershipCodec.Encode(notice.Membership);
        PeerFrameHeader header = new(PeerFrameType.RecoveryNotice, from, to, notice.Term, LogIndex.Zero, false, stream, identity);
        byte[] frame = header.Allocate(membership.Length);
        membership.CopyTo(frame, header.Length);
        return PeerFrameHeader.Seal(frame);
    }

    /// <summary>
    /// Decodes the notice that an operator has forced a recovery after the quorum was lost. Its body is the new membership; false if that
    /// is unreadable.
    /// </summary>
    private static bool TryDecodeRecoveryNotice(
        in PeerFrameHeader header,
        ReadOnlySpan<byte> body,
        [NotNullWhen(true)] out PeerMessage? message,
        [NotNullWhen(false)] out string? error)
    {
        message = null;
        if (!MembershipCodec.TryDecode(body, out StreamMembership? membership))
        {
            error = "a notice of a recovery with an unreadable membership";
            return false;
        }

        error = null;
        message = new RecoveryNotice(header.Term, membership);
        return true;
    }

    /// <summary>Decodes a request for a read index, or its reply, as the header's type says. The body of both is the context.</summary>
    private static bool TryDecodeReadIndex(
        in PeerFrameHeader header,
        ReadOnlySpan<byte> body,
        [NotNullWhen(true)] out PeerMessage? message,
        [NotNullWhen(false)] out string? error)
    {
        message = null;
        if (!HasLength(body, 8, out error))
        {
            return false;
        }

        ulong context = BinaryPrimitives.ReadUInt64LittleEndian(body);
        message = header.Type == PeerFrameType.ReadIndexRequest
            ? new ReadIndexRequest(header.Term, context)
            : new ReadIndexReply(header.Term, context, header.Accepted, header.Index);
        return true;
    }

    /// <summary>Encodes a leader's request that a voter campaign at once, to take over the leadership. It has no body.</summary>
    private static PeerFrame EncodeTimeoutNow(TimeoutNow request, StreamId stream, NodeId from, NodeId to, FrameIdentity identity)
    {
        PeerFrameHeader header = new(PeerFrameType.TimeoutNow, from, to, request.Term, LogIndex.Zero, false, stream, identity);
        return PeerFrameHeader.Seal(header.Allocate(0));
    }

    /// <summary>Decodes a leader's request that this voter campaign at once. Its body must be empty.</summary>
    private static bool TryDecodeTimeoutNow(
        in PeerFrameHeader header,
        ReadOnlySpan<byte> body,
        [NotNullWhen(true)] out PeerMessage? message,
        [NotNullWhen(false)] out string? error)
    {
        message = null;
        if (!HasLength(body, 0, out error))
        {
            return false;
        }

        message = new TimeoutNow(header.Term);
        return true;
    }

    /// <summary>Returns whether a body has exactly the expected length; if not, <paramref name="error"/> gives both numbers.</summary>
    private static bool HasLength(ReadOnlySpan<byte> body, int length, [NotNullWhen(false)] out string? error)
    {
        error = body.Length == length ? null : $"a body of {body.Length} bytes where {length} belong";
        return error is null;
    }
}
