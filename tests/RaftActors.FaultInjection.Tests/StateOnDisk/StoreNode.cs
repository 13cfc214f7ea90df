using System.Globalization;
using System.Text.Json;
using Akka.Actor;
using Akka.Configuration;
using RaftActors.Journal;
using RaftActors.Protocol;
using RaftActors.Remoting;
using RaftActors.Tests.Shared;
using RaftActors.Transport;

namespace RaftActors.FaultInjection.Tests.StateOnDisk;

/// <summary>
/// The program of a node with <see cref="Rows"/>. It writes until it reads a line, and prints each acknowledged write. At a second line it
/// prints its table.
/// </summary>
internal static class StoreNode
{
    public const string Acknowledged = "acknowledged ";
    public const string Idle = "the writers have ended";
    public const string Table = "table ";

    /// <param name="args">The node's ID, its data folder, and the addresses of all nodes.</param>
    public static async Task Main(string[] args)
    {
        (uint id, string data, string[] addresses) = (uint.Parse(args[0], CultureInfo.InvariantCulture), args[1], args[2..]);
        string[] address = addresses[id - 1].Split(':');
        Config config = ConfigurationFactory.ParseString($$"""
            akka.actor.provider = remote
            akka.log-dead-letters = off
            akka.remote.retry-gate-closed-for = 200 ms
            akka.remote.dot-netty.tcp { hostname = "{{address[0]}}", port = {{address[1]}} }
            raft-actors {
              journal { plugin = {{RaftJournal.JournalPluginId}}, snapshot-plugin = {{RaftJournal.SnapshotStorePluginId}} }
              journal.wal.directory = {{Folder("log")}}
              snapshot-store.file.directory = {{Folder("snapshots")}}
              state-directory = {{Folder("state")}}
              stream-defaults {
                snapshot-every-entries = 40, snapshot-reserved-entries = 5, snapshot-retry-interval = 200ms, state-check-interval = 1s
                snapshot-block-bytes = 64KiB, snapshot-bytes-per-second = {{Rows.BallastBytes * 2}}
                snapshot-reserved-for-peers = 16KiB
              }
            }
            """).WithFallback(RaftTransport.Config).WithFallback(RaftJournal.DefaultConfig());
        using ActorSystem system = ActorSystem.Create("rows", MemberSystem.Setup(config));
        RaftStream member = await RaftStreams.Get(system).StartStreamAsync(new StreamDefinition
        {
            Id = new StreamId(1),
            NodeId = new NodeId(id),
            Members = [.. addresses.Select((a, i) => new Member(new NodeId((uint)i + 1), MemberKind.Voter, a))],
            StateMachine = TypedStreams.StateMachineOf(system, object () => new Rows()),
        });
        RaftStream<Insert> rows = member.Typed<Insert>(system);

        Task stop = ReadLineAsync();
        await Task.WhenAll(Enumerable.Range(0, 4).Select(_ => WriteAsync(rows, stop)));
        Console.WriteLine(Idle);
        await ReadLineAsync();
        Console.WriteLine(Table + string.Join(' ', await RetryAsync(() => rows.QueryAsync(new AllNames()))));

        // The others still need this node's vote.
        await ReadLineAsync();

        string Folder(string name) => JsonSerializer.Serialize(Path.Combine(data, name));
    }

    private static async Task WriteAsync(RaftStream<Insert> rows, Task stop)
    {
        while (!stop.IsCompleted)
        {
            string name = $"{Guid.NewGuid():N}";
            Console.WriteLine($"{Acknowledged}{name} {await RetryAsync(() => rows.ProposeOnceAsync(name, new Insert(name)))}");
            await Task.Delay(10);
        }
    }

    private static Task<T> RetryAsync<T>(Func<Task<T>> call) =>
        Poll.RetryAsync(call, e => e is RaftActorsException and not CommandRejectedException or TimeoutException);

    private static Task<string?> ReadLineAsync() =>
        Task.Factory.StartNew(Console.ReadLine, CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);
}
