using System.Collections.Concurrent;
using System.Diagnostics.Metrics;
using System.Net;
using System.Net.ServerSentEvents;
using System.Text.Json;
using System.Text.RegularExpressions;
using Microsoft.Extensions.DependencyInjection;
using RaftActors.Tests.Shared;
using RaftActors.Tests.Shared.Processes;

namespace RaftActors.Hosting.Tests.Repairs;

/// <summary>An operator finds a diverged member and a failing entry in a web application, and repairs both with the tool.</summary>
public sealed class RepairSpec : IAsyncLifetime
{
    private const string Name = "repaired";

    private readonly HostCluster _cluster = new(
        3, host => host.Services.AddSingleton<Rates>().AddRaftStream<Pay>(Name).AddHealthChecks(), akka => akka.WithRaftStream<Till>(Name))
    {
        Name = "shop",
        Timeouts = HostCluster.ProductDefaults,
        Settings = "raft-actors.stream-defaults { state-check-interval = 1s, stop-timeout = 200ms, stop-on-exception = on }",
        Endpoints = app =>
        {
            app.MapRaftHealthChecks();
            app.MapRaftDashboard();
        },
    };

    public Task InitializeAsync() => _cluster.StartAllAsync();

    public async Task DisposeAsync() => await _cluster.DisposeAsync();

    [Fact]
    public async Task Diverged_member_must_show_everywhere_until_the_tool_rebuilds_it()
    {
        using MeterListener metrics = new();
        ConcurrentDictionary<long, long> diverged = ListenToDivergence(metrics);
        _cluster[3].GetRequiredService<Rates>().Fee = 1;
        await SendAsync(new Pay(100, 1));

        await Poll.UntilAsync(async () => (await StatusAsync(3)).Health == StreamHealth.Diverged);
        Assert.Equal([HttpStatusCode.OK, HttpStatusCode.ServiceUnavailable], [await HealthAsync(3, "live"), await HealthAsync(3, "ready")]);
        await Poll.UntilAsync(() => _cluster.HasLogged("node 3 has diverged", Akka.Event.LogLevel.ErrorLevel));
        await Poll.UntilAsync(() =>
        {
            metrics.RecordObservableInstruments();
            return diverged.OrderBy(m => m.Key).Select(m => m.Value).SequenceEqual([0, 0, 1]);
        });
        Assert.Contains("raftactors rebuild", await DashboardReasonAsync(3, "Diverged").WaitAsync(Poll.Limit), StringComparison.Ordinal);
        Assert.Contains("diverged: this member's state differs", await StatusTableAsync(), StringComparison.Ordinal);
        await Assert.ThrowsAsync<QueryFailedException>(() => StreamOf(3).QueryAsync(new Balance()));

        _cluster[3].GetRequiredService<Rates>().Fee = 0;
        await Poll.UntilAsync(async () => (await StatusAsync(3)).Leader.Value is 1 or 2);
        (await ToolAsync("rebuild", 3)).MustBe(0, "done");
        await AllHaveAsync(100);
        Assert.Equal(HttpStatusCode.OK, await HealthAsync(3, "ready"));
    }

    [Fact]
    public async Task Entry_that_stops_every_member_must_be_shown_and_skipped_with_the_tool()
    {
        await SendAsync(new Pay(100, 1));
        await Assert.ThrowsAsync<ProposalFailedException>(() => StreamOf(1).ProposeAsync(new Pay(7, 0), Poll.Limit));
        await Poll.UntilAsync(async () => (await Task.WhenAll(StatusAsync(1), StatusAsync(2), StatusAsync(3)))
            .All(s => s.Health == StreamHealth.Failed && !s.Leader.IsNone));
        StreamStatus status = await StatusAsync(1);
        string index = Regex.Match(status.HealthReason!, @"entries (\d+) to \1 failed").Groups[1].Value;

        // An orchestrator must not restart the processes, which have to answer the tool. The tool finds the leader itself.
        Assert.Equal(HttpStatusCode.OK, await HealthAsync(1, "live"));
        int follower = status.Role == Role.Leader ? 2 : 1;
        (await ToolAsync("skip", follower, "--index", index)).MustBe(1, """Pay {"Amount":7,"Parts":0}""");
        (await ToolAsync("skip", follower, "--index", index, "--confirm", $"skip entry {index}")).MustBe(0, "is skipped");

        await AllHaveAsync(100);
        Assert.Equal(105, await SendAsync(new Pay(10, 2)));
    }

    private static ConcurrentDictionary<long, long> ListenToDivergence(MeterListener metrics)
    {
        ConcurrentDictionary<long, long> byNode = new();
        metrics.InstrumentPublished = (instrument, listener) =>
        {
            if (instrument.Name == "raftactors.state.diverged")
            {
                listener.EnableMeasurementEvents(instrument);
            }
        };
        metrics.SetMeasurementEventCallback<long>((_, value, tags, _) =>
        {
            Dictionary<string, object?> named = new(tags.ToArray());
            if (named["raftactors.stream.name"] is Name)
            {
                byNode[(long)named["raftactors.node.id"]!] = value;
            }
        });
        metrics.Start();
        return byNode;
    }

    private string AddressOf(int node) => _cluster.Address(node);

    private RaftStream<Pay> StreamOf(int node) => _cluster[node].GetRequiredService<RaftStream<Pay>>();

    private Task<StreamStatus> StatusAsync(int node) => StreamOf(node).Stream.GetStatusAsync();

    private async Task<long> SendAsync(Pay command)
    {
        await using RaftSession<Pay, object?> session = await Elections.RetryAsync(() => StreamOf(1).OpenSessionAsync());
        return await session.ProposeAsync(command, Poll.Limit);
    }

    private async Task AllHaveAsync(long balance)
    {
        for (int node = 1; node <= 3; node++)
        {
            await Poll.UntilAsync(async () => await StatusAsync(node) is { IsReady: true, Health: StreamHealth.Healthy } status
                && status.VerifiedIndex == status.LastEntry.Index);
            Assert.Equal(balance, await StreamOf(node).QueryAsync(new Balance(), ReadConsistency.Stale));
        }
    }

    private async Task<HttpStatusCode> HealthAsync(int node, string check)
    {
        using HttpResponseMessage answer = await _cluster.Http(node).GetAsync($"/health/{check}");
        return answer.StatusCode;
    }

    private async Task<string?> DashboardReasonAsync(int node, string health)
    {
        await using Stream events = await _cluster.Http(node).GetStreamAsync("/raft/events");
        await foreach (SseItem<string> item in SseParser.Create(events).EnumerateAsync())
        {
            foreach (JsonElement stream in JsonElement.Parse(item.Data).GetProperty("streams").EnumerateArray())
            {
                if (stream.GetProperty("health").GetString() == health)
                {
                    return stream.GetProperty("reason").GetString();
                }
            }
        }

        return null;
    }

    // The tool draws its table only on a terminal, which script provides.
    private async Task<string> StatusTableAsync()
    {
        string status = $"dotnet '{Tool.Assembly}' status --system shop --timeout 60 --nodes {AddressOf(3)}";
        string script = $"stty cols 400 rows 40; TERM=dumb {status}";
        return (await new TestProgram("script", "-qc", script, "/dev/null").RunAsync()).Output;
    }

    // As an operator does during an election, it tries again.
    private Task<ProcessResult> ToolAsync(string command, int node, params string[] more) => Poll.UntilAsync(
        () => Tool.RunAsync(
            [.. $"{command} --node {AddressOf(node)} --system shop --stream {Name} --timeout 60".Split(' '), .. more]),
        result => !result.Output.Contains("no leader is known", StringComparison.Ordinal));

    private sealed record Pay(long Amount, int Parts) : ICommand<long>;

    private sealed record Balance : IQuery<long>;

    private sealed class Rates
    {
        public long Fee { get; set; }
    }

    /// <summary>It has two mistakes: its result depends on a node's own settings, and it divides by what a client has sent.</summary>
    private sealed class Till(Rates rates) : IStateMachine<Pay>, ISnapshotOf<long>, IApply<Pay, long>, IAnswer<Balance, long>
    {
        private long _balance;

        public long Apply(Pay command) => _balance += (command.Amount / command.Parts) - rates.Fee;

        public long Answer(Balance query) => _balance;

        public long Save() => _balance;

        public void Load(long state) => _balance = state;
    }
}
