using Akka.Configuration;
using RaftActors.Tests.Support;

namespace RaftActors.Tests.Members.Node.Readers;

/// <summary>A leader knows that a reader is released when its client does. Real time, because a thread has to block.</summary>
[Trait("Tier", "Quick")]
public sealed class ReleasedLogSpec() : Akka.TestKit.Xunit2.TestKit(Settings.WithFallback(TestConfig.Fast))
{
    private const int Slow = -1;

    private static readonly Config Settings = ConfigurationFactory.ParseString(
        """
        akka.persistence.snapshot-store.plugin = akka.persistence.snapshot-store.inmem
        raft-actors.stream-defaults.max-batch-entries = 1
        """);

    [Fact]
    public async Task Log_must_be_truncatable_as_soon_as_its_reader_is_released()
    {
        using SemaphoreSlim proceed = new(0);
        RaftStream stream = await RaftStreams.Get(Sys).StartStreamAsync(new StreamDefinition
        {
            Id = TestConfig.NewStream(),
            NodeId = new NodeId(1),
            Members = [new Member(new NodeId(1), MemberKind.Voter, "127.0.0.1:1")],
            StateMachine = TypedStreams.StateMachineOf<int, int>(Sys, () => new Sum(proceed)),
        });
        RaftStream<int, int> typed = stream.Typed<int, int>(Sys);
        await typed.ProposeAsync(1);

        // In most rounds the release is committed together with the slow command.
        LogIndex snapshot = LogIndex.Zero;
        for (int round = 0; round < 20; round++)
        {
            await typed.HoldLogAsync("outbox", snapshot);
            snapshot = Assert.IsType<SnapshotCompleted>(await stream.TakeSnapshotAsync()).Index;
            Task[] before = [typed.ProposeAsync(1), typed.ProposeAsync(1)];
            Task release = typed.ReleaseLogAsync("outbox");
            Task slow = typed.ProposeAsync(Slow);

            await release;
            TruncateAnswer answer = await stream.TruncateLogAsync(snapshot.Next);

            proceed.Release();
            await Task.WhenAll([.. before, slow]);
            Assert.Equal(new LogTruncated(snapshot.Next), answer);
        }
    }

    private sealed class Sum(SemaphoreSlim proceed) : IStateMachine<int, int>, ISnapshotOf<int>
    {
        private int _sum;

        // If the slow command has overtaken the release, the test cannot let it proceed.
        public int Apply(int command) => command == Slow && proceed.Wait(TimeSpan.FromSeconds(1)) ? _sum : _sum += command;

        public int Save() => _sum;

        public void Load(int state) => _sum = state;
    }
}
