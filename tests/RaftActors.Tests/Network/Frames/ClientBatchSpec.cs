using System.Diagnostics;
using RaftActors.Internal.Network.Frames;
using RaftActors.Remoting;

namespace RaftActors.Tests.Network.Frames;

/// <summary>The bytes of the batches between clients and nodes. The samples are frozen: later releases must read and write them.</summary>
[Trait("Tier", "Quick")]
public sealed class ClientBatchSpec
{
    private const string Requests = "050000000000000003000000"
        + "01070007000000D007000003000000" + "09000000000000000A00000000000000" + "0123456789ABCDEF0123456789ABCDEF0123456789ABCDEF616263"
        + "02000208000000D00700000100000071"
        + "03000007000000D007000000000000";

    private const string Answers = "05000000000000000118000000" + "010700000000000000020000000000000003000000616263"
        + "0600000000000000020B000000" + "0700000000000000616263"
        + "0700000000000000030C000000" + "020000000103000000776879"
        + "0800000000000000040B000000" + "0200000003000000776879";

    private const string Fragment = "0500000000000000" + "05000000" + "03000000" + "6465";

    private const string RequestFragments = "050000000000000002000000"
        + "02380008000000D007000012000000" + "10270000" + "0900000000000000" + Fragment
        + "05100000000000D007000000000000" + "0900000000000000";

    private const string AnswerFragments = "05000000000000000600000000" + "09000000000000000700000000"
        + "09000000000000000827000000" + "010700000000000000020000000000000012000000" + Fragment
        + "0900000000000000091A000000" + "0700000000000000" + Fragment;

    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(2);

    [Fact]
    public void Requests_must_stay_as_they_were_frozen()
    {
        ActivityContext span = ActivityContext.Parse("00-0123456789abcdef0123456789abcdef-0123456789abcdef-01", null);
        BatchedRequest[] requests =
        [
            new(BatchedKind.Command, new(7), Timeout, "abc"u8.ToArray()) { Forward = true, Session = new(9, 10), Span = span },
            new(BatchedKind.Query, new(8), Timeout, "q"u8.ToArray()) { Consistency = ReadConsistency.Stale },
            new(BatchedKind.OpenSession, new(7), Timeout, default),
        ];
        List<BatchedRequest> read = [];

        Assert.Equal(Requests, Convert.ToHexString(RequestBatch.Of(5, requests).Bytes));
        Assert.True(new RequestBatch(Convert.FromHexString(Requests)).TryRead(read, out long first, out _));
        Assert.Equal(Requests, Convert.ToHexString(RequestBatch.Of(first, [.. read]).Bytes));
    }

    [Fact]
    public void Answers_must_stay_as_they_were_frozen_and_unknown_kinds_be_skipped()
    {
        BatchedAnswer[] answers =
        [
            new(5, new ProposalCommitted(new(7), new(2), "abc"u8.ToArray())),
            new(6, new ReadCompleted("abc"u8.ToArray(), new(7))),
            new(7, new ReadFailed("why", new NodeId(2), CanRetry: true)),
            new(8, new BatchRefused(2, "why")),
        ];
        List<BatchedAnswer> read = [];

        Assert.Equal(Answers, Convert.ToHexString(AnswerBatch.Of(answers).Bytes));
        Assert.True(new AnswerBatch(Convert.FromHexString("09000000000000006301000000FF" + Answers)).TryRead(read));
        Assert.Equal(Answers, Convert.ToHexString(AnswerBatch.Of([.. read]).Bytes));
    }

    [Fact]
    public void Forms_for_long_queries_must_stay_as_they_were_frozen()
    {
        const string Long = "050000000000000002000000" + "02080008000000D007000001000000" + "1027000071" + "04000008000000D007000000000000";
        const string Running = "05000000000000000500000000";
        BatchedRequest query = new(BatchedKind.Query, new(8), Timeout, "q"u8.ToArray()) { RunTimeout = TimeSpan.FromSeconds(10) };
        List<BatchedRequest> requests = [];
        List<BatchedAnswer> answers = [];

        Assert.Equal(Long, Convert.ToHexString(RequestBatch.Of(5, [query, new(BatchedKind.Cancel, new(8), Timeout, default)]).Bytes));
        Assert.True(new RequestBatch(Convert.FromHexString(Long)).TryRead(requests, out long first, out _));
        Assert.Equal(Long, Convert.ToHexString(RequestBatch.Of(first, [.. requests]).Bytes));
        Assert.True(new AnswerBatch(Convert.FromHexString(Running)).TryRead(answers));
        Assert.Equal(new BatchedAnswer(5, BatchNotice.Running), Assert.Single(answers));
        Assert.Equal(Running, Convert.ToHexString(AnswerBatch.Of([.. answers]).Bytes));
    }

    [Fact]
    public void Forms_for_fragments_must_stay_as_they_were_frozen()
    {
        byte[] body = Fragments.Bodies("abcde"u8.ToArray(), 3, 5).Last();
        BatchedRequest[] requests =
        [
            new(BatchedKind.Query, new(8), Timeout, body) { RunTimeout = TimeSpan.FromSeconds(10), Link = 9, IsFragment = true },
            new(BatchedKind.FragmentReceived, default, Timeout, default) { Link = 9 },
        ];
        BatchedAnswer[] answers =
        [
            new(5, BatchNotice.AnswerWaits),
            new(9, BatchNotice.FragmentReceived),
            new(9, new AnswerFragment(new ProposalCommitted(new(7), new(2), body))),
            new(9, new AnswerFragment(new ReadCompleted(body, new(7)))),
        ];
        List<BatchedRequest> readRequests = [];
        List<BatchedAnswer> readAnswers = [];

        Assert.Equal(RequestFragments, Convert.ToHexString(RequestBatch.Of(5, requests).Bytes));
        Assert.True(new RequestBatch(Convert.FromHexString(RequestFragments)).TryRead(readRequests, out long first, out _));
        Assert.Equal(RequestFragments, Convert.ToHexString(RequestBatch.Of(first, [.. readRequests]).Bytes));
        Assert.Equal(AnswerFragments, Convert.ToHexString(AnswerBatch.Of(answers).Bytes));
        Assert.True(new AnswerBatch(Convert.FromHexString(AnswerFragments)).TryRead(readAnswers));
        Assert.Equal(AnswerFragments, Convert.ToHexString(AnswerBatch.Of([.. readAnswers]).Bytes));
    }

    [Fact]
    public void Notice_of_a_blocking_query_must_stay_an_empty_reply_for_earlier_releases()
    {
        BlockingQuery query = BlockingQuery.Of("\u0003Report {}"u8) with { IsAbandoned = true };
        PeerFrame frame = BlockingQuery.Encode(query, new(8), new(1), new(2), default);

        Assert.True(PeerFrameHeader.TryRead(frame.Bytes, out PeerFrameHeader header, out ReadOnlyMemory<byte> body, out _));
        Assert.Equal((PeerFrameType.ForwardReply, false, 0xBBD7520C372803), (header.Type, header.Accepted, header.Index.Value));
        Assert.Equal("00000000", Convert.ToHexString(body.Span));
        Assert.Equal(query, BlockingQuery.Decode(header.Index.Value));
    }

    [Theory]
    [InlineData(Requests, Answers)]
    [InlineData(RequestFragments, AnswerFragments)]
    public void Damaged_batches_must_be_read_without_an_exception(string requestsAsHex, string answersAsHex)
    {
        byte[] requests = Convert.FromHexString(requestsAsHex), answers = Convert.FromHexString(answersAsHex);
        Assert.All(Enumerable.Range(0, requests.Length), end => Assert.False(new RequestBatch(requests[..end]).TryRead([], out _, out _)));
        Assert.False(new RequestBatch([.. requests, 0]).TryRead([], out _, out _));
        Assert.False(new AnswerBatch(answers[..^1]).TryRead([]));
        foreach (byte value in (byte[])[0, 1, 4, 0x7F, 0x80, 0xFF])
        {
            for (int at = 0; at < requests.Length; at++)
            {
                _ = new RequestBatch([.. requests[..at], value, .. requests[(at + 1)..]]).TryRead([], out _, out _);
            }

            for (int at = 0; at < answers.Length; at++)
            {
                _ = new AnswerBatch([.. answers[..at], value, .. answers[(at + 1)..]]).TryRead([]);
            }
        }
    }
}
