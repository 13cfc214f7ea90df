using Akka.Actor;
using Akka.Hosting;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using RaftActors.Tests.Shared;
using RaftApp;

namespace RaftActors.Hosting.Tests;

/// <summary>Typed streams as an application hosts them, with the state machine of the template.</summary>
[Trait("Tier", "Full")]
public sealed class TypedApplicationSpec : IAsyncLifetime
{
    // The nodes stop together, so their leader would wait in vain.
    private const string NoSuccessor = "stop-timeout = 200ms";

    private static readonly TimeSpan Limit = TimeSpan.FromSeconds(60);

    private readonly TemporaryFolder _data = new();
    private readonly List<IHost> _hosts = [];

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync()
    {
        await StopAsync();
        _data.Dispose();
    }

    // The data was written by a project named Shop, so this also reads the log after a project has been renamed.
    [Fact]
    public async Task Data_of_the_released_template_must_open_whole_and_continue()
    {
        using ReleasedFolders released = new("7a8afc2-typed-shop.tar.gz");
        Dictionary<string, int> expected = Enumerable.Range(1, 50).ToDictionary(i => $"item{i}");
        (expected["item1"], expected["雪"], expected["after"], expected["$type"]) = (101, 7, 3, 0);
        Dictionary<string, string> nodes = Nodes(3);
        for (int deployment = 0; deployment < 2; deployment++)
        {
            await StartAsync<Stock>(Path.Combine(released.Path, "data"), nodes);
            RaftStream<IStockCommand>[] streams = [.. _hosts.Select(h => h.Services.GetRequiredService<RaftStream<IStockCommand>>())];
            await using (RaftSession<IStockCommand, object?> session = await RetryAsync(() => streams[0].OpenSessionAsync()))
            {
                int left = await session.ProposeAsync(new Change("$type", 1), Limit);
                Assert.Equal(++expected["$type"], left);
                Assert.False(await session.ProposeAsync(new Discontinue("unknown"), Limit));
            }

            foreach (RaftStream<IStockCommand> stream in streams)
            {
                foreach ((string item, int count) in expected)
                {
                    Assert.Equal((item, count), (item, await RetryAsync(() => stream.QueryAsync(new CountOf(item)))));
                }

                // Only the new format can hold this state, and it is used once the leader has heard from every member.
                await RetryAsync(async () => await stream.Stream.TakeSnapshotAsync() switch
                {
                    SnapshotCompleted completed => completed,
                    SnapshotAnswer other => throw new RaftActorsException(other.ToString()),
                });
            }

            await StopAsync();
        }
    }

    [Fact]
    public async Task First_command_of_a_stream_client_must_be_exact()
    {
        Dictionary<string, string> nodes = Nodes(1);
        await StartAsync<Stock>(_data.Path, nodes);
        ActorSystem system = _hosts[0].Services.GetRequiredService<ActorSystem>();
        RaftStream<IStockCommand> stream = system.GetRaftStream<IStockCommand>("stock");
        IActorRef client = system.ActorOf(
            StreamClient.Props<IStockCommand>(system, new() { Stream = stream.Stream.Id, Members = [nodes["1"]], Timeout = Limit }));

        // The old format cannot carry half a surrogate pair.
        Assert.Equal(2, await client.Ask<int>(new Change("\ud800", 2)));
        Assert.Equal(2, await client.Ask<int>(new StreamQuery(new CountOf("\ud800"))));
        Assert.True(await stream.ProposeAsync(new Discontinue("\ud800"), Limit));
    }

    [Fact]
    public async Task Type_that_cannot_be_stored_must_fail_the_start() =>
        Assert.Contains("Upload.Content cannot be stored", await StartFailureAsync<Uploads>());

    [Fact]
    public async Task Command_without_a_handler_must_fail_the_start() =>
        Assert.Contains("IApply<Discontinue, Boolean>", await StartFailureAsync<Incomplete>());

    private static Dictionary<string, string> Nodes(int count) =>
        Enumerable.Range(1, count).ToDictionary(i => $"{i}", _ => $"127.0.0.1:{FreePort.Next()}");

    private static async Task<T> RetryAsync<T>(Func<Task<T>> call)
    {
        using CancellationTokenSource limit = new(Limit);
        while (true)
        {
            try
            {
                return await call();
            }
            catch (RaftActorsException) when (!limit.IsCancellationRequested)
            {
                await Task.Delay(50);
            }
        }
    }

    private async Task<string> StartFailureAsync<TMachine>()
        where TMachine : class =>
        (await Assert.ThrowsAsync<StreamStartException>(() => StartAsync<TMachine>(_data.Path, Nodes(1)))).Message;

    private Task StartAsync<TMachine>(string data, Dictionary<string, string> nodes)
        where TMachine : class
    {
        foreach (string id in nodes.Keys)
        {
            HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(null);
            builder.Services.AddRaftStream<IStockCommand>("stock").AddAkka("raft-app", akka => akka
                .WithRaft(node => (node.NodeId, node.Nodes, node.DataPath) = (uint.Parse(id), nodes, Path.Combine(data, id)))
                .WithRaftStream<TMachine>("stock", stream => stream.Settings = NoSuccessor));
            _hosts.Add(builder.Build());
        }

        return Task.WhenAll(_hosts.Select(host => host.StartAsync()));
    }

    private async Task StopAsync()
    {
        await Task.WhenAll(_hosts.Select(host => host.StopAsync()));
        _hosts.ForEach(host => host.Dispose());
        _hosts.Clear();
    }

    private sealed record Upload(Stream Content);

    private sealed class Uploads : IStateMachine<Upload, long>
    {
        public long Apply(Upload command) => command.Content.Length;
    }

    private sealed class Incomplete : IStateMachine<IStockCommand>, IApply<Change, int>
    {
        public int Apply(Change command) => command.By;
    }
}
