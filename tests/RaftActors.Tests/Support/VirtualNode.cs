using System.Runtime.CompilerServices;
using System.Text;
using Akka.Actor;
using RaftActors.Remoting;
using RaftActors.TestKit.Local;

namespace RaftActors.Tests.Support;

/// <summary>One running node of a <see cref="VirtualCluster"/>. Methods that return an answer run the cluster until it arrives.</summary>
internal sealed class VirtualNode(VirtualCluster cluster, LocalMember member)
{
    private readonly MemberRun _run = member.Run!;

    public NodeId Id => member.Id;

    public ActorSystem System => _run.System!;

    public RaftStreams Streams => _run.Streams!;

    public RaftStream Stream { get; private set; } = member.Stream!;

    /// <summary>The member's newest state machine.</summary>
    public RecordingStateMachine Machine => (RecordingStateMachine)member.StateMachine!;

    public Task<ProposalAnswer> BeginPropose(string text, ProposeOptions? options = null) =>
        Stream.ProposeAsync(Encoding.UTF8.GetBytes(text), options);

    public ProposalAnswer Propose(string text, ProposeOptions? options = null) => cluster.Wait(BeginPropose(text, options));

    public ProposalCommitted Write(string text)
    {
        ProposalAnswer answer = Propose(text);
        return answer as ProposalCommitted ?? throw cluster.Local.Error($"not committed: {answer}");
    }

    public string Read(string query, ReadConsistency consistency = ReadConsistency.Linearizable)
    {
        ReadAnswer answer = cluster.Wait(Stream.QueryAsync(Encoding.UTF8.GetBytes(query), consistency));
        return Encoding.UTF8.GetString(Assert.IsType<ReadCompleted>(answer).Result.Span);
    }

    public StreamStatus Status() => cluster.Wait(Stream.GetStatusAsync());

    public StreamStatus Until(Func<StreamStatus, bool> condition, [CallerArgumentExpression(nameof(condition))] string what = "") =>
        cluster.Until(Status, condition, what);

    public T Ask<T>(object message) => Ask<T>(Stream.Ref, message);

    public T Ask<T>(ICanTell target, object message)
    {
        Mailbox asker = new("asker");
        target.Tell(message, asker);
        cluster.Until(() => asker.Messages.Count > 0, $"an answer to {message}");
        return Assert.IsAssignableFrom<T>(asker.Messages[0]);
    }

    /// <summary>The actor at a path relative to the stream's actor.</summary>
    public IActorRef Child(string path) =>
        Ask<ActorIdentity>(System.ActorSelection($"/user/raft/stream-{Stream.Id}/{path}"), new Identify(path)).Subject
        ?? throw new InvalidOperationException($"there is no {path}");

    /// <summary>A live view of the events that the actor system publishes from now on.</summary>
    public IEnumerable<T> Subscribe<T>()
    {
        Mailbox subscriber = new(typeof(T).Name);
        System.EventStream.Subscribe(subscriber, typeof(T));
        return subscriber.Messages.OfType<T>();
    }

    /// <summary>Delivers a frame as if that peer had sent it.</summary>
    public void Receive(NodeId from, PeerFrame frame) => Streams.Supervisor.Tell(frame, LocalNetwork.ReturnPath(_run, from));

    /// <summary>Acts as if the state machine or the observer blocked its thread.</summary>
    public void BlockStateMachine() => _run.Block(Stream);

    public void UnblockStateMachine() => _run.Unblock();

    /// <summary>Gives the blocked state machine turns on other threads, until one hangs. Returns that thread.</summary>
    public Thread UnblockOnOwnThread(Task until)
    {
        _run.Unblock();
        while (true)
        {
            Thread turn = new(_run.Take(_run.Ready - 1).Run) { IsBackground = true };
            BlockStateMachine();
            turn.Start();
            SpinWait.SpinUntil(() => until.IsCompleted || !turn.IsAlive);
            _run.Unblock();
            if (until.IsCompleted)
            {
                return turn;
            }
        }
    }

    /// <summary>Stops the stream and leaves the actor system running.</summary>
    public void StopStream()
    {
        Task stopped = Streams.StopStreamAsync(Stream.Id);
        cluster.Until(() => !Streams.Streams.Contains(Stream.Id));
        VirtualCluster.Join(stopped);
    }

    /// <summary>Starts the stream again in the same actor system.</summary>
    public void StartStream() => Stream = Start(Stream.Definition);

    /// <summary>Starts another stream with the same members. This turns off the protocol invariants, which model one stream.</summary>
    public RaftStream AddStream(StreamId id)
    {
        cluster.Local.Mirror.Detach();
        return Start(Stream.Definition with { Id = id, Observer = null, StateMachine = () => new RecordingStateMachine() });
    }

    private RaftStream Start(StreamDefinition definition)
    {
        Task<RaftStream> started = Streams.StartStreamAsync(definition);
        cluster.Advance(TimeSpan.Zero);
        VirtualCluster.Join(started);
        return started.Result;
    }
}
