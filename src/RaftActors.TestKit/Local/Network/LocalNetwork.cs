using Akka.Actor;
using RaftActors.Internal.Network.Frames;
using RaftActors.Remoting;

namespace RaftActors.TestKit.Local;

/// <summary>The way of frames from member to member, with its faults.</summary>
internal sealed class LocalNetwork(LocalCluster cluster, ClusterRandom random, LocalNetworkOptions options)
{
    private readonly HashSet<(NodeId From, NodeId To)> _cut = [];
    private readonly List<MessageDrop> _drops = [];

    public LocalNetworkOptions Options { get; set; } = options;

    /// <summary>Changes a frame from one member to another, or drops it with null.</summary>
    public Func<NodeId, NodeId, PeerFrame, PeerFrame?> Rewrite { get; set; } = static (_, _, frame) => frame;

    public void Cut(NodeId from, NodeId to) => _cut.Add((from, to));

    public void Add(MessageDrop drop) => _drops.Add(drop);

    public void Remove(MessageDrop drop) => _drops.Remove(drop);

    public void Heal()
    {
        _cut.Clear();
        _drops.Clear();
    }

    public bool IsOpen(NodeId from, NodeId to) => !_cut.Contains((from, to));

    public void Send(MemberRun from, NodeId to, PeerFrame frame)
    {
        if (!from.Alive || Rewrite(from.Member.Id, to, frame) is not { } rewritten)
        {
            return;
        }

        frame = rewritten;
        NodeId source = from.Member.Id;
        (string text, PeerMessage? message) = Read(frame);
        if (!IsOpen(source, to))
        {
            Lose(source, to, text, "cut off");
        }
        else if (message is not null && _drops.Find(d => d.Takes(source, to, message)) is { } drop)
        {
            drop.Count++;
            Lose(source, to, text, "dropped");
        }
        else if (random.Chance(Options.Loss))
        {
            Lose(source, to, text, "lost");
        }
        else
        {
            cluster.Note(source, $"-> n{to} {text}");
            int copies = random.Chance(Options.Duplication) ? 2 : 1;
            for (int copy = 0; copy < copies; copy++)
            {
                // A wire copies; two members never share memory.
                PeerFrame arriving = new(frame.Bytes.ToArray());
                cluster.Timeline.Add(null, random.Between(Options.MinDelay, Options.MaxDelay), () => Deliver(source, to, arriving, text));
            }
        }
    }

    private void Lose(NodeId from, NodeId to, string text, string why) => cluster.Note(from, $"-> n{to} {text} ({why})");

    private static (string Text, PeerMessage? Message) Read(PeerFrame frame)
    {
        if (!PeerFrameHeader.TryRead(frame.Bytes, out PeerFrameHeader header, out ReadOnlyMemory<byte> body, out string? error))
        {
            return (error, null);
        }

        return PeerBody.TryDecode(header, body, out PeerMessage? message, out _) ? (Describe(message, body.Length), message) : ($"{header.Type} {body.Length}B", null);
    }

    // Message tokens and texts of records can be long; what decides about the protocol fits into a line.
    private static string Describe(PeerMessage message, int bytes) => message switch
    {
        RequestVote { PreVote: true } vote => $"RequestVote t{vote.Term} pre-vote, last {vote.LastEntry}",
        RequestVote vote => $"RequestVote t{vote.Term}, last {vote.LastEntry}",
        RequestVoteReply reply => $"RequestVoteReply t{reply.Term} {(reply.Granted ? "granted" : "denied")}",
        AppendEntries append => $"AppendEntries t{append.Term}, after {append.Previous}, up to {append.LastIndex}, commit {append.Commit}",
        _ => $"{message.GetType().Name} t{message.Term} {bytes}B",
    };

    private void Deliver(NodeId from, NodeId to, PeerFrame frame, string text)
    {
        LocalMember target = cluster.MemberOf(to);
        if (!IsOpen(from, to) || target.Run is not { Receiver: { } receiver } run)
        {
            cluster.Note(to, $"<- n{from} {text} (nobody there)");
            return;
        }

        if (target.Paused)
        {
            target.Held.Add(new Timeline.Plan(run, () => Deliver(from, to, frame, text), null, null));
            return;
        }

        cluster.Note(to, $"<- n{from} {text}");
        receiver.Tell(frame, ReturnPath(run, from));
    }

    /// <summary>The sender of the frames that <paramref name="run"/> gets from a peer.</summary>
    internal static IActorRef ReturnPath(MemberRun run, NodeId from)
    {
        if (!run.ReturnPaths.TryGetValue(from, out IActorRef? back))
        {
            back = run.System!.ActorOf(Props.Create(() => new ReturnPathActor(run, from)), ReturnPathActor.NameOf(from));
            run.ReturnPaths.Add(from, back);
        }

        return back;
    }
}
