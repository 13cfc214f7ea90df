using System.Buffers.Binary;
using Akka.Event;
using RaftActors.Internal.Network.Frames;

namespace RaftActors.Remoting;

/// <summary>Answers of one node to requests of any <see cref="RequestBatch"/>es of one client process, in any order.</summary>
/// <remarks>
/// Little-endian. Each answer: token 8, kind 1, length 4, body. The bodies of kinds 1 to 3 are those of the messages A1, R1 and R2 of the
/// <see cref="ClientMessageSerializer"/>. Kind 4 refuses a whole batch: the number of its requests 4, length 4, reason. Kind 5, without a
/// body, says that a request is running, kind 6 that an answer waits behind other fragments, and kind 7 acknowledges a fragment. Kinds 8
/// and 9 are as 1 and 2, with the body of a <see cref="Fragments">fragment</see> for a result, whose message id is the token. Kinds 7 to
/// 9 begin with the <see cref="BatchedRequest.Link"/> instead. Readers skip other kinds.
/// </remarks>
internal sealed record AnswerBatch(byte[] Bytes) : IDeadLetterSuppression
{
    private const int FixedSize = 13;
    private const byte OfProposal = 1;
    private const byte OfCompletedRead = 2;
    private const byte OfFailedRead = 3;
    private const byte OfBatch = 4;
    private const byte OfRunningRequest = 5;
    private const byte OfWaitingAnswer = 6;
    private const byte OfReceivedFragment = 7;
    private const byte OfProposalFragment = 8;
    private const byte OfReadFragment = 9;

    public static int SizeOf(in BatchedAnswer answer) => FixedSize + answer.Answer switch
    {
        BatchRefused refused => 8 + AnswerCodec.TextSize(refused.Reason),
        BatchNotice => 0,
        AnswerFragment fragment => ClientMessageSerializer.SizeOfAnswer(fragment.Answer),
        var whole => ClientMessageSerializer.SizeOfAnswer(whole),
    };

    public static AnswerBatch Of(ReadOnlySpan<BatchedAnswer> answers)
    {
        int size = 0;
        foreach (ref readonly BatchedAnswer answer in answers)
        {
            size += SizeOf(answer);
        }

        byte[] bytes = new byte[size];
        Span<byte> rest = bytes;
        foreach (ref readonly BatchedAnswer answer in answers)
        {
            size = SizeOf(answer);
            BinaryPrimitives.WriteInt64LittleEndian(rest, answer.Token);
            BinaryPrimitives.WriteInt32LittleEndian(rest[9..], size - FixedSize);
            if (answer.Answer is BatchRefused refused)
            {
                rest[8] = OfBatch;
                BinaryPrimitives.WriteInt32LittleEndian(rest[FixedSize..], refused.Count);
                AnswerCodec.WriteText(refused.Reason, rest[(FixedSize + 4)..]);
            }
            else if (answer.Answer is BatchNotice notice)
            {
                rest[8] = notice == BatchNotice.Running ? OfRunningRequest
                    : notice == BatchNotice.AnswerWaits ? OfWaitingAnswer : OfReceivedFragment;
            }
            else if (answer.Answer is AnswerFragment fragment)
            {
                rest[8] = fragment.Answer is ProposalAnswer ? OfProposalFragment : OfReadFragment;
                ClientMessageSerializer.WriteAnswer(fragment.Answer, rest[FixedSize..]);
            }
            else
            {
                rest[8] = answer.Answer is ProposalAnswer ? OfProposal : answer.Answer is ReadCompleted ? OfCompletedRead : OfFailedRead;
                ClientMessageSerializer.WriteAnswer(answer.Answer, rest[FixedSize..]);
            }

            rest = rest[size..];
        }

        return new AnswerBatch(bytes);
    }

    /// <summary>Adds the answers to the list. After false, the list is of no use.</summary>
    public bool TryRead(List<BatchedAnswer> answers)
    {
        for (ReadOnlyMemory<byte> rest = Bytes; !rest.IsEmpty;)
        {
            ReadOnlySpan<byte> from = rest.Span;
            int length = from.Length < FixedSize ? -1 : BinaryPrimitives.ReadInt32LittleEndian(from[9..]);
            if (length < 0 || length > from.Length - FixedSize)
            {
                return false;
            }

            if (from[8] is >= OfProposal and <= OfReadFragment)
            {
                if (Read(from[8], rest.Slice(FixedSize, length)) is not { } answer)
                {
                    return false;
                }

                answers.Add(new(BinaryPrimitives.ReadInt64LittleEndian(from), answer));
            }

            rest = rest[(FixedSize + length)..];
        }

        return true;
    }

    private static object? Read(byte kind, ReadOnlyMemory<byte> body) => kind switch
    {
        OfProposal => ClientMessageSerializer.DecodeAnswer(body, "A1"),
        OfCompletedRead => ClientMessageSerializer.DecodeAnswer(body, "R1"),
        OfFailedRead => ClientMessageSerializer.DecodeAnswer(body, "R2"),
        OfRunningRequest => BatchNotice.Running,
        OfWaitingAnswer => BatchNotice.AnswerWaits,
        OfReceivedFragment => BatchNotice.FragmentReceived,
        OfProposalFragment or OfReadFragment =>
            Read(kind == OfReadFragment ? OfCompletedRead : OfProposal, body) is { } part
            && AnswerFragment.PayloadOf(part).Length > Fragments.HeadSize
                ? new AnswerFragment(part)
                : null,
        _ => body.Length >= 4 && AnswerCodec.TryReadText(body.Span[4..], out string? reason, out _)
            ? new BatchRefused(BinaryPrimitives.ReadInt32LittleEndian(body.Span), reason ?? string.Empty)
            : null,
    };
}

/// <param name="Token">That of the request.</param>
/// <param name="Answer">A <see cref="ProposalAnswer"/>, a <see cref="ReadAnswer"/> or one of the types below.</param>
internal readonly record struct BatchedAnswer(long Token, object Answer);

/// <summary>None of this many requests, from the answer's token on, was taken.</summary>
internal sealed record BatchRefused(int Count, string Reason);

internal enum BatchNotice
{
    /// <summary>The member is alive and has started the query, or prolonged the command. Its answer follows.</summary>
    Running,

    /// <summary>The answer is ready, and waits until other fragments have been sent.</summary>
    AnswerWaits,

    /// <summary>One more fragment of a request may be sent on the link.</summary>
    FragmentReceived,
}

/// <param name="Answer">A <see cref="ProposalCommitted"/> or <see cref="ReadCompleted"/> whose result is the body of a fragment.</param>
internal sealed record AnswerFragment(object Answer)
{
    public ReadOnlySpan<byte> Body => PayloadOf(Answer).Span;

    public long Token => BinaryPrimitives.ReadInt64LittleEndian(Body);

    /// <summary>Empty for a failure.</summary>
    public static ReadOnlyMemory<byte> PayloadOf(object answer) =>
        (answer as ProposalCommitted)?.Result ?? (answer as ReadCompleted)?.Result ?? default;

    public static object WithPayload(object answer, byte[] payload) =>
        answer is ProposalCommitted committed ? committed with { Result = payload } : (ReadCompleted)answer with { Result = payload };
}
