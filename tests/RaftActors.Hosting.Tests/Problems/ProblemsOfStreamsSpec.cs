using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Mvc;
using Microsoft.Extensions.DependencyInjection;
using RaftActors.Hosting.Tests.Catalog;
using RaftActors.Tests.Shared;

namespace RaftActors.Hosting.Tests.Problems;

/// <summary>What the clients of a web application see when its streams and catalogs fail.</summary>
[Trait("Tier", "Quick")]
[Collection(VirtualTime.Name)]
public sealed class ProblemsOfStreamsSpec
{
    private Action _cutOff = () => { };

    [Fact]
    public async Task Mistakes_of_the_caller_must_be_told_apart()
    {
        await using VirtualHosts cluster = Cluster(1, catalog => catalog.MaxStreams = 1);
        await cluster.StartAsync(1);
        HttpClient http = cluster.Http(1);
        Assert.Equal("200 a", (await Reply.OfAsync(http, "PUT /accounts/a")).Summary);
        Assert.Equal("200 5", (await Reply.OfAsync(http, "POST /deposit/5", "first")).Summary);

        for (int attempt = 0; attempt < 2; attempt++)
        {
            Reply rejected = await Reply.OfAsync(http, "POST /deposit/0", "second");
            Assert.Equal(("422 rejected not-applied -", "The amount must be positive."), (rejected.Summary, rejected["detail"]));
        }

        Assert.Equal("422 idempotency-key-reused not-applied -", (await Reply.OfAsync(http, "POST /deposit/6", "first")).Summary);
        Assert.Equal("400 invalid-argument not-applied -", (await Reply.OfAsync(http, "POST /deposit/6", new string('k', 257))).Summary);
        Assert.Equal("400 invalid-argument not-applied -", (await Reply.OfAsync(http, "PUT /accounts/%20")).Summary);
        Reply name = await Reply.OfAsync(http, $"PUT /accounts/{new string('n', 201)}");
        Assert.Equal((400, "A stream's name may have 200 characters, not 201."), (name.Status, name["detail"]));
        Assert.Equal("400 invalid-argument not-applied -", (await Reply.OfAsync(http, "GET /after/1000000")).Summary);

        Reply full = await Reply.OfAsync(http, "PUT /accounts/b");
        Assert.Equal(("422 rejected not-applied -", null), (full.Summary, full["detail"]));
        await cluster.WarnedAsync("raise MaxStreams");

        Assert.Equal("404 not-found - -", (await Reply.OfAsync(http, "POST /accounts/a/last-deposit")).Summary);
        Assert.Equal("500 internal-error - -", (await Reply.OfAsync(http, "GET /undeclared")).Summary);

        await cluster.Stream(1, "account").EnterReadOnlyModeAsync();
        Assert.Equal("503 read-only not-applied 5", (await Reply.OfAsync(http, "POST /deposit/6", "third")).Summary);
    }

    [Fact]
    public async Task An_outage_must_be_503_with_the_reason_only_in_the_log()
    {
        await using VirtualHosts cluster = Cluster(3, catalog => catalog.Timeout = TimeSpan.FromMilliseconds(100));
        await cluster.StartAsync(1);

        Reply[] replies = await Task.WhenAll(
            new[] { "POST /deposit/5", "GET /balance", "PUT /accounts/a" }.Select(line => Reply.OfAsync(cluster.Http(1), line, "key")));

        Assert.Equal(["503 unavailable not-applied 1", "503 unavailable - 1", "503 unavailable unknown 1"], replies.Select(r => r.Summary));
        Assert.All(replies, reply => Assert.DoesNotMatch("(?i)node|leader|catalog|127\\.0", reply.Body));
        await cluster.WarnedAsync("is answered with 503: Catalog 'accounts' could not create stream 'a'");
    }

    [Fact]
    public async Task A_stopped_member_must_be_503_for_reads_as_for_writes()
    {
        await using VirtualHosts cluster = Cluster(1, _ => { }, "raft-actors.stream-defaults.stop-on-exception = on");
        await cluster.StartAsync(1);
        HttpClient http = cluster.Http(1);
        Assert.Equal("200 5", (await Reply.OfAsync(http, "POST /deposit/5", "first")).Summary);
        await Reply.OfAsync(http, $"POST /deposit/{long.MaxValue}", "overflow");
        await Poll.UntilAsync(async () => (await cluster.Stream(1, "account").GetStatusAsync()).Health == StreamHealth.Failed);

        Assert.Equal("503 unavailable not-applied 1", (await Reply.OfAsync(http, "POST /deposit/5", "second")).Summary);
        Assert.Equal("503 unavailable - 1", (await Reply.OfAsync(http, "GET /balance")).Summary);
    }

    [Fact]
    public async Task A_failure_after_another_command_must_not_say_that_nothing_was_applied()
    {
        await using VirtualHosts cluster = Cluster(1, _ => { });
        await cluster.StartAsync(1);
        HttpClient http = cluster.Http(1);
        Assert.Equal("200 a", (await Reply.OfAsync(http, "PUT /accounts/a")).Summary);

        foreach ((string steps, string? key, string summary) in new (string, string?, string)[]
        {
            ("deposit,rejected", null, "422 rejected unknown -"),
            ("session,rejected", null, "422 rejected unknown -"),
            ("catalog,rejected", null, "422 rejected unknown -"),
            ("deposit,cancelled", null, "503 unavailable unknown -"),
            ("deposit,cancelled", "key", "503 unavailable unknown -"),
            ("once,cancelled", "a", "503 unavailable unknown 1"),
            ("once,outage", "b", "503 unavailable unknown 1"),
            ("once,deposit,outage", "c", "503 unavailable unknown -"),
            ("catalog-once,outage", "d", "503 unavailable unknown 1"),
            ("deposit,outage", null, "503 unavailable unknown -"),
            ("query,rejected", null, "422 rejected not-applied -"),
            ("query,cancelled", null, "503 unavailable not-applied 1"),
        })
        {
            Assert.Equal($"{steps}: {summary}", $"{steps}: {(await Reply.OfAsync(http, $"POST /steps/{steps}", key)).Summary}");
        }
    }

    [Theory]
    [Trait("Tier", "Full")]
    [InlineData("once", "1")]
    [InlineData("prefixed", "1")]
    [InlineData("deposit", "-")]
    [InlineData("fresh", "-")]
    [InlineData("prefixed,cut,once", "1")]
    [InlineData("deposit,cut,once", "-")]
    [InlineData("once,cut,deposit", "-")]
    public async Task An_unknown_outcome_must_invite_a_retry_only_if_every_command_has_the_key_of_the_request(string steps, string retry)
    {
        await using VirtualHosts cluster = Cluster(3, _ => { });
        await cluster.StartAllAsync();
        Assert.Equal("200 5", (await Reply.OfAsync(cluster.Http(1), "POST /deposit/5", "first")).Summary);
        int leader = (int)(await cluster.Stream(1, "account").GetStatusAsync()).Leader.Value;
        _cutOff = () =>
        {
            foreach (int other in cluster.Founders.Except([leader]))
            {
                cluster.MachineOf(other).CutOffFrom.Add(cluster.MachineOf(leader));
            }
        };

        Reply reply = await Reply.OfAsync(cluster.Http(leader), $"POST /steps/{(steps.Contains("cut") ? steps : $"cut,{steps}")}", "7");

        Assert.Equal($"503 outcome-unknown unknown {retry}", reply.Summary);
    }

    private VirtualHosts Cluster(int nodes, Action<RaftCatalogOptions> catalog, string settings = "") => new(
        nodes,
        host => host.Services.AddRaftCatalog<Account, Deposit>("accounts", catalog).AddRaftStream<Deposit>("account")
            .AddRaftStream<Add, long>("undeclared"),
        akka => akka.WithRaftStream<Account>("account"))
    {
        Timeouts = nodes == 1 ? HostCluster.Steady : HostCluster.QuickElections,
        Endpoints = Map,
        Settings = settings,
    };

    private void Map(WebApplication app)
    {
        app.UseRaftProblemDetails();
        app.MapPost("/deposit/{amount}", (long amount, [FromHeader(Name = "Idempotency-Key")] string key, RaftStream<Deposit> account) =>
            account.ProposeOnceAsync(key, new Deposit(amount)));
        app.MapPost("/steps/{steps}", async (string steps, HttpRequest http, RaftStream<Deposit> account, RaftCatalog<Deposit> accounts) =>
        {
            string key = $"{http.Headers["Idempotency-Key"]}";
            await using RaftSession<Deposit, object?>? session = steps.Contains("session") ? await account.OpenSessionAsync() : null;
            foreach (string step in steps.Split(','))
            {
                await (step switch
                {
                    "deposit" => account.ProposeAsync(new Deposit(1)),
                    "once" => account.ProposeOnceAsync(key, new Deposit(1)),
                    "prefixed" => account.ProposeOnceAsync($"ann:{key}", new Deposit(1)),
                    "fresh" => account.ProposeOnceAsync($"{Guid.NewGuid():N}{key}", new Deposit(1)),
                    "catalog-once" => (await accounts.GetAsync("a")).ProposeOnceAsync(key, new Deposit(1)),
                    "cut" => Task.Run(_cutOff),
                    "session" => session!.ProposeAsync(new Deposit(1)),
                    "catalog" => (await accounts.GetAsync("a")).ProposeAsync(new Deposit(1)),
                    "rejected" => account.ProposeAsync(new Deposit(0)),
                    "cancelled" => account.ProposeAsync(new Deposit(1), cancellationToken: new CancellationToken(canceled: true)),
                    "query" => account.QueryAsync(new Balance()),
                    _ => Task.FromException(new RaftActorsException("The host is stopping.")),
                });
            }
        });
        app.MapGet("/balance", (RaftStream<Deposit> account) => account.QueryAsync(new Balance()));
        app.MapGet("/after/{index}", async (long index, RaftStream<Deposit> account) =>
            (await account.SubscribeAsync(new LogIndex(index)).FirstAsync()).Command);
        app.MapGet("/undeclared", (RaftStream<Add, long> counter) => counter.ToString());
        app.MapPut("/accounts/{name}", async (string name, RaftCatalog<Deposit> accounts) => (await accounts.CreateAsync(name)).Name);
        app.MapPost("/accounts/{name}/last-deposit", async (string name, RaftCatalog<Deposit> accounts) =>
        {
            CatalogStream<Deposit> account = await accounts.CreateAsync(name);
            await accounts.DeleteAsync(name);
            return await account.ProposeAsync(new Deposit(1));
        });
    }
}
