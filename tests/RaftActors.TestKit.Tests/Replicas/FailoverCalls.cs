using RaftActors.Internal.Client.Codecs;
using RaftActors.Internal.Network.Frames;
using RaftActors.Protocol;
using RaftActors.Remoting;
using static RaftActors.TestKit.Tests.Replicas.Notebook;

namespace RaftActors.TestKit.Tests.Replicas;

/// <summary>Sends numbered notes to a cluster of <see cref="Notebook"/>, and checks each call's answer against what was applied.</summary>
internal sealed class FailoverCalls : IDisposable
{
    private readonly bool _isPooled;

    public FailoverCalls(int seed, string settings = "", int members = 3, bool isPooled = true)
    {
        _isPooled = isPooled;
        Cluster = Clusters.Start((ulong)seed, _ => new Notebook(), settings, members);
        Cluster.UntilAll(status => status.IsReady);
        Cluster.Pass(1);
        (Leader, Follower) = (Cluster.Serving(), Cluster.Follower());
        FirstTerm = Cluster.Status(Leader).Term;
    }

    public LocalCluster Cluster { get; }

    public NodeId Leader { get; }

    public NodeId Follower { get; }

    public Term FirstTerm { get; }

    public List<Call> All { get; } = [];

    public static PeerFrameType TypeOf(PeerFrame frame) => (PeerFrameType)frame.Bytes.Span[1];

    public List<Note> Seen(NodeId member) => Cluster.TypedStateMachine<Notebook>(member).Seen;

    public void Send(NodeId member, ProposeOptions? options = null, int count = 1, int padding = 0, CancellationToken token = default)
    {
        // A pooled proposal is used again only when its answer has been taken.
        All.ForEach(call => call.Poll());
        Cluster.Begin(member, "propose", stream =>
        {
            for (int i = 0; i < count; i++)
            {
                Note note = new(member.Value, All.Count, padding);
                ReadOnlyMemory<byte> data = Cluster.Encode(member, note);
                All.Add(new(note, _isPooled ? Pooled(stream, data) : Unpooled(stream, data), token.CanBeCanceled));
            }

            return Task.FromResult("sent");
        }, reason => reason);

        Func<ProposalAnswer?> Pooled(RaftStream stream, ReadOnlyMemory<byte> data)
        {
            ValueTask<ProposalOutcome> task = stream.ProposePooledAsync(data, options, token, true);
            return () => task.IsCompleted ? task.Result.Answer : null;
        }

        Func<ProposalAnswer?> Unpooled(RaftStream stream, ReadOnlyMemory<byte> data)
        {
            Task<ProposalAnswer> task = stream.ProposeAsync(data, options, token);
            return () => task.IsCompleted ? task.Result : null;
        }
    }

    public void Send(NodeId[] members, int rounds, TimeSpan every, ProposeOptions? options = null)
    {
        for (int round = 0; round < rounds; round++, Cluster.Advance(every))
        {
            Array.ForEach(members, member => Send(member, options));
        }
    }

    public void Drop(PeerFrameType type, NodeId? from = null) => Cluster.Network.Rewrite = (source, _, frame) =>
        (from ?? source) == source && (TypeOf(frame) == type || frame.Bytes.Length > 10_000) ? null : frame;

    public void Check(NodeId witness, bool mayFail = false)
    {
        for (int i = 0; i < 200 && Open() > 0; i++)
        {
            Cluster.Pass(0.5);
        }

        Cluster.Pass(3);

        // The answers of a batch are delivered on the thread pool.
        SpinWait.SpinUntil(() => Open() == 0, TimeSpan.FromSeconds(30));
        List<Note> seen = Seen(witness);
        HashSet<Note> applied = [.. seen];
        List<string> problems = [.. seen.GroupBy(n => n).Where(g => g.Count() > 1).Select(g => $"TWICE {g.Key}")];
        problems.AddRange(seen.GroupBy(n => n.From).Where(g => !g.SequenceEqual(g.OrderBy(n => n.Number))).Select(_ => "OUT OF ORDER"));
        foreach (Call call in All)
        {
            string? problem = call.Answer switch
            {
                null => "HANGS",
                ProposalCommitted done => IsResultOf(call.Note, done) ? null : "WRONG RESULT",
                not OutcomeUnknown when applied.Contains(call.Note) => $"APPLIED BUT {call.Answer}",
                _ => mayFail || call.MayBeCancelled ? null : $"FAILED at member {call.Note.From}: {call.Answer}",
            };
            problems.AddRange(problem is null ? [] : [problem]);
        }

        string all = string.Join("; ", problems.CountBy(p => p).Take(5).Select(p => $"{p.Value} x {p.Key}"));
        Assert.True(problems.Count == 0, $"{Cluster}: {all}");

        bool IsResultOf(Note note, ProposalCommitted done)
        {
            Receipt receipt = TypedAnswers.ResultOf<Receipt>(Cluster.CodecOf(witness), done);
            return seen.ElementAtOrDefault(receipt.Position) == note && receipt.Padding.Length == note.Padding;
        }
    }

    public void Dispose() => Cluster.Dispose();

    private int Open() => All.Count(call => !call.Poll());

    public sealed class Call(Note note, Func<ProposalAnswer?> takeAnswer, bool mayBeCancelled)
    {
        public Note Note => note;

        public bool MayBeCancelled => mayBeCancelled;

        public ProposalAnswer? Answer { get; private set; }

        public bool Poll() => (Answer ??= takeAnswer()) is not null;
    }
}
