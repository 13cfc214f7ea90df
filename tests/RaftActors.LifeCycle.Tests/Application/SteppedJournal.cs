using RaftActors.Sqlite;
using RaftActors.TestKit.Local;
using RaftActors.Tests.Shared.Virtual;

namespace RaftActors.LifeCycle.Tests.Application;

/// <summary>The state machine of RaftActors.Persistence, with its store in virtual time.</summary>
internal sealed class SteppedJournal : ITimedStateMachine<byte[], byte[]>, IStateOnDisk
{
    public const string StreamName = "raft-persistence";

    private readonly SqliteStateMachine _journal = (SqliteStateMachine)Activator.CreateInstance(
        Type.GetType("RaftActors.Persistence.JournalStateMachine, RaftActors.Persistence", throwOnError: true)!)!;

    /// <summary>Declares the stream, which <c>WithRaftPersistence</c> then leaves as it is.</summary>
    public static string Hocon => $$"""
        raft-actors.streams = [{
          id = {{Hosting.RaftStreamOptions.IdOf(StreamName)}}
          name = {{StreamName}}
          state-machine = "{{typeof(SteppedJournal).FullName}}, {{typeof(SteppedJournal).Assembly.GetName().Name}}"
        }]
        """;

    public int StateMachineVersion => _journal.StateMachineVersion;

    private ITimedStateMachine<byte[], byte[]> Handlers => (ITimedStateMachine<byte[], byte[]>)_journal;

    public void OnVersionRaised(int previous, int current) => _journal.OnVersionRaised(previous, current);

    public byte[] Apply(byte[] command, IApplyContext context) => Handlers.Apply(command, context);

    public object? Query(object query) => Handlers.Query(query);

    public IStateStore OpenStore(string directory) => new SteppedStore(
        ((IStateOnDisk)_journal).OpenStore(directory), done => EventLoop.Instance.After(TimeSpan.FromMilliseconds(2), done));
}
