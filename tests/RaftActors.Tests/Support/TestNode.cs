using System.Collections.Immutable;
using System.Runtime.CompilerServices;
using System.Text;
using Akka.Actor;
using Akka.Configuration;
using RaftActors.Tests.Shared;

namespace RaftActors.Tests.Support;

/// <summary>One actor system with one stream, on real threads. Prefer <see cref="VirtualCluster"/>.</summary>
internal sealed class TestNode : IAsyncDisposable
{
    private TestNode(ActorSystem system, RaftStream stream, Func<RecordingStateMachine> machine)
    {
        System = system;
        Stream = stream;
        _machine = machine;
    }

    private readonly Func<RecordingStateMachine> _machine;

    public ActorSystem System { get; }

    public RaftStream Stream { get; }

    /// <summary>The state machine of the newest run of the node.</summary>
    public RecordingStateMachine Machine => _machine();

    /// <summary>Starts it in a local actor system of its own. A node with a port takes its system from a cluster.</summary>
    public static async Task<TestNode> StartAsync(
        StreamId stream,
        NodeId self,
        ImmutableArray<Member> members,
        Config config,
        Config? settings = null,
        Action<RecordingStateMachine>? prepare = null,
        bool join = false,
        IStreamObserver? observer = null,
        NodeId firstLeader = default)
    {
        ActorSystem system = ActorSystem.Create("tests", config.WithFallback(TestConfig.Fast));
        TestLog.Current.Watch($"node {self}", system);
        try
        {
            return await StartAsync(system, stream, self, members, settings, prepare, join, observer, firstLeader).ConfigureAwait(false);
        }
        catch
        {
            await system.Terminate().ConfigureAwait(false);
            throw;
        }
    }

    public static async Task<TestNode> StartAsync(
        ActorSystem system,
        StreamId stream,
        NodeId self,
        ImmutableArray<Member> members,
        Config? settings = null,
        Action<RecordingStateMachine>? prepare = null,
        bool join = false,
        IStreamObserver? observer = null,
        NodeId firstLeader = default)
    {
        RecordingStateMachine? newest = null;
        RaftStream handle = await RaftStreams.Get(system).StartStreamAsync(new StreamDefinition
        {
            Id = stream,
            NodeId = self,
            Members = members,
            Join = join,
            FirstLeader = firstLeader,
            Settings = settings,
            Observer = observer,
            StateMachine = () =>
            {
                RecordingStateMachine machine = new();
                prepare?.Invoke(machine);
                newest = machine;
                return machine;
            },
        }).ConfigureAwait(false);
        return new TestNode(system, handle, () => newest!);
    }

    public Task<ProposalAnswer> Propose(string text, ProposeOptions? options = null) => Stream.ProposeAsync(Encoding.UTF8.GetBytes(text), options);

    public Task<ProposalCommitted> Write(string text) => Stream.WriteAsync(Encoding.UTF8.GetBytes(text));

    public async Task<string> Read(string query, ReadConsistency consistency = ReadConsistency.Linearizable)
    {
        ReadCompleted answer = Assert.IsType<ReadCompleted>(await Stream.QueryAsync(Encoding.UTF8.GetBytes(query), consistency).ConfigureAwait(false));
        return Encoding.UTF8.GetString(answer.Result.Span);
    }

    public Task<StreamStatus> Until(Func<StreamStatus, bool> condition, [CallerArgumentExpression(nameof(condition))] string what = "") =>
        Stream.UntilAsync(condition, what);

    public async ValueTask DisposeAsync() => await System.Terminate().ConfigureAwait(false);
}
