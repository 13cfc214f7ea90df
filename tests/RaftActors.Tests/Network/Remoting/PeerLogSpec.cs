using System.Collections.Concurrent;
using Akka.Actor;
using Akka.Event;
using RaftActors.Remoting;
using RaftActors.Tests.Shared;
using RaftActors.Tests.Support;

namespace RaftActors.Tests.Network.Remoting;

/// <summary>What a node logs about members that are away, with Akka's own lines and after its filters.</summary>
public sealed class PeerLogSpec
{
    [Fact]
    public async Task Dead_member_must_cost_one_line_when_it_goes_and_one_when_it_returns()
    {
        await using InProcessCluster cluster = new(3);
        int[] ports = [.. cluster.Founders.Select(cluster.Port)];
        int strangers = cluster.NewPort();
        StreamId stream = TestConfig.NewStream();
        ActorSystem system = cluster.StartSystem(1, TestConfig.Fast, MemberSystem.Setup);
        ConcurrentQueue<string> lines = new();
        ConcurrentQueue<string> unfiltered = new();
        IActorRef reader = system.ActorOf(Props.Create(() => new Reader(lines, unfiltered)));
        system.EventStream.Subscribe(reader, typeof(LogEvent));
        await cluster.StartStreamAsync(1, stream, () => new ChainedHashStateMachine());

        // Five attempts a second for each member, and one of the application's own.
        await UntilAsync(() => lines.Count(l => l.Contains("cannot be reached at the moment", StringComparison.Ordinal)) == 2, lines);
        system.ActorSelection($"akka.tcp://{cluster.Name}@127.0.0.1:{strangers}/user/x").Tell("hello");
        await UntilAsync(() => ports[1..].All(p => FailedAttempts(p) >= 4) && FailedAttempts(strangers) > 0, unfiltered);
        string[] about = [.. lines.Where(l => ports[1..].Any(p => l.Contains($":{p}", StringComparison.Ordinal) || l.Contains($"%3A{p}", StringComparison.Ordinal)))];

        // After four election timeouts, which a slow run may take, the stream also advises once to check the address.
        about = [.. about.Where(l => !l.Contains("no other address is known", StringComparison.Ordinal))];

        // And after ten seconds, the absence becomes a warning.
        about = [.. about.Where(l => !l.Contains("[EventId=19]", StringComparison.Ordinal))];
        Assert.True(about.Length == 2, string.Join('\n', about));
        Assert.Contains(lines, l => l.Contains($":{strangers}", StringComparison.Ordinal) && l.Contains("Tried to associate", StringComparison.Ordinal));

        cluster.StartSystem(2, TestConfig.Fast, MemberSystem.Setup);
        await cluster.StartStreamAsync(2, stream, () => new ChainedHashStateMachine());
        await UntilAsync(() => lines.Any(l => l.Contains($":{ports[1]} can be reached again", StringComparison.Ordinal)), lines);

        int FailedAttempts(int port) => unfiltered.Count(
            l => l.Contains($":{port}", StringComparison.Ordinal) && l.Contains("Tried to associate", StringComparison.Ordinal));
    }

    private static Task UntilAsync(Func<bool> done, ConcurrentQueue<string> lines) =>
        Poll.UntilAsync(() => Task.FromResult(lines), _ => done());

    /// <summary>Decides as Akka's loggers do.</summary>
    private sealed class Reader : ReceiveActor
    {
        public Reader(ConcurrentQueue<string> lines, ConcurrentQueue<string> unfiltered) => Receive<LogEvent>(e =>
        {
            if (Context.System.Settings.LogFilter.ShouldTryKeepMessage(e, out string? line))
            {
                lines.Enqueue(line);
            }

            unfiltered.Enqueue(e.ToString());
        });
    }
}
