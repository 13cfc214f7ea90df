using Akka.Event;
using RaftActors.Tests.Shared;
using RaftActors.Tests.Support;

namespace RaftActors.Tests.Persistence;

/// <summary>A node whose streams are gone when it ends says so, before somebody finds out.</summary>
public sealed class JournalInMemorySpec : Akka.TestKit.Xunit2.TestKit
{
    private static readonly int Port = FreePort.Next();

    public JournalInMemorySpec()
        : base(TestConfig.Remoting(Port).WithFallback(TestConfig.Fast), "in-memory")
    {
    }

    [Fact]
    public async Task Journal_in_memory_must_be_told_once_for_all_streams()
    {
        Sys.EventStream.Subscribe(TestActor, typeof(Warning));
        StreamId first = TestConfig.NewStream();
        await StartAsync(first);
        await StartAsync(TestConfig.NewStream());

        // Warnings come in the order in which they were written.
        Sys.EventStream.Publish(new Warning("test", typeof(JournalInMemorySpec), "end"));
        List<string> warnings = [];
        while (warnings is not [.., "end"])
        {
            warnings.Add((await ExpectMsgAsync<Warning>()).Message.ToString()!);
        }

        Assert.Single(warnings, w => w.Contains($"Stream {first} node 1: its journal is in memory", StringComparison.Ordinal));
        Assert.Single(warnings, w => w.Contains("journal is in memory", StringComparison.Ordinal));
    }

    private Task StartAsync(StreamId id) => RaftStreams.Get(Sys).StartStreamAsync(new StreamDefinition
    {
        Id = id,
        NodeId = new NodeId(1),
        Members = [new Member(new NodeId(1), MemberKind.Voter, $"127.0.0.1:{Port}")],
        StateMachine = () => new ChainedHashStateMachine(),
    });
}
