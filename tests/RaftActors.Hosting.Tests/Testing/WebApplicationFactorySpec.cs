extern alias JobsExample;
extern alias ReleasedLibrary;
extern alias WebCluster;
extern alias WebCounter;

using System.Net.Http.Json;
using Akka.Actor;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Mvc.Testing;
using Microsoft.Extensions.DependencyInjection;
using RaftActors.Coordination;
using RaftActors.Tests.Shared;
using Xunit.Abstractions;

namespace RaftActors.Hosting.Tests.Testing;

/// <summary>The examples on a test node. Each has three nodes and a data folder in its appsettings.json, and no node ID.</summary>
public sealed class WebApplicationFactorySpec(ITestOutputHelper output)
{
    [Fact]
    public async Task Parallel_hosts_must_share_nothing_and_leave_nothing()
    {
        string[] folders = await Task.WhenAll(Task.Run(() => CountAsync("Production")), Task.Run(() => CountAsync("Development")));

        Assert.NotEqual(folders[0], folders[1]);
        Assert.All(folders, folder => Assert.False(Directory.Exists(folder), folder));
    }

    [Fact]
    [Trait("Tier", "Extended")]
    public async Task Successive_hosts_must_start_empty_and_leave_nothing()
    {
        List<string> folders = [];
        for (int round = 0; round < 20; round++)
        {
            long start = TimeProvider.System.GetTimestamp();
            folders.Add(await CountAsync("Production"));
            output.WriteLine($"{TimeProvider.System.GetElapsedTime(start).TotalMilliseconds:0} ms");
            Assert.False(Directory.Exists(folders[^1]));
        }

        Assert.DoesNotContain(folders, Directory.Exists);
    }

    [Fact]
    [Trait("Tier", "Extended")]
    public async Task Catalog_of_three_replicas_must_serve_and_feed_its_reader()
    {
        using TemporaryFolder outbox = new();
        await using WebApplicationFactory<JobsExample::Jobs.JobQueue> factory = new();
        HttpClient http = Tested(factory, ("Outbox", outbox.Path)).CreateClient();
        Assert.Equal("Healthy", await http.GetStringAsync("/health/ready"));

        (await http.PutAsync("/q/mail", null)).EnsureSuccessStatusCode();
        http.DefaultRequestHeaders.Add("Idempotency-Key", "k");
        (await http.PostAsJsonAsync("/q/mail/jobs", new { payload = "hello", maxAttempts = 1 })).EnsureSuccessStatusCode();
        (await http.PostAsync("/q/mail/lease?worker=w&seconds=1", null)).EnsureSuccessStatusCode();

        await Poll.UntilAsync(() => Directory.GetFiles(outbox.Path).Length == 1, what: "the expired job is published");
        Assert.Equal("Healthy", await http.GetStringAsync("/health/ready"));
        (await http.DeleteAsync("/q/mail")).EnsureSuccessStatusCode();
    }

    [Fact]
    [Trait("Tier", "Extended")]
    public async Task State_on_disk_must_be_migrated_and_deleted()
    {
        string folder;
        await using (WebApplicationFactory<ReleasedLibrary::Library.Shelves> factory = new())
        {
            WebApplicationFactory<ReleasedLibrary::Library.Shelves> app = Tested(factory, ("Raft:Finalize", "Manual"));
            HttpClient http = app.CreateClient();
            Assert.Equal("Healthy", await http.GetStringAsync("/health/ready"));
            (await http.PostAsJsonAsync("/books", new { Title = "Eins", Price = 10, Copies = 2 })).EnsureSuccessStatusCode();
            Assert.Contains("\"price\":5.0", await http.GetStringAsync("/books"), StringComparison.Ordinal);
            folder = TestNodeSpec.FolderOf(app.Services);
            Assert.NotEmpty(Directory.GetFiles(folder, "state.db", SearchOption.AllDirectories));
        }

        Assert.False(Directory.Exists(folder));
    }

    [Theory]
    [Trait("Tier", "Extended")]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Cluster_leases_and_clients_must_use_this_node_alone(bool isVoter)
    {
        await using WebApplicationFactory<WebCluster::Counter> factory = new();
        WebApplicationFactory<WebCluster::Counter> app = isVoter ? Tested(factory, ("Raft:NodeId", "2")) : Tested(factory);
        HttpClient http = app.CreateClient();
        ActorSystem system = app.Services.GetRequiredService<ActorSystem>();

        await using RaftLock? held = await RaftLocks.Get(system).TryAcquireAsync("report");
        Assert.NotNull(held);
        string alone = $"[\"{((ExtendedActorSystem)system).Provider.DefaultAddress} Up\"]";
        await Poll.UntilAsync(async () => await http.GetStringAsync("/cluster") == alone);
        if (isVoter)
        {
            Assert.Equal("5", await (await http.PostAsync("/add/5", null)).Content.ReadAsStringAsync());
        }
    }

    private static WebApplicationFactory<T> Tested<T>(WebApplicationFactory<T> factory, params (string Key, string Value)[] settings)
        where T : class => factory.WithWebHostBuilder(web =>
        {
            Array.ForEach(settings, setting => web.UseSetting(setting.Key, setting.Value));
            web.ConfigureServices(services => services.AddRaftTestNode());
        });

    private static async Task<string> CountAsync(string environment)
    {
        await using WebApplicationFactory<WebCounter::Counter> factory = new();
        WebApplicationFactory<WebCounter::Counter> app = Tested(
            factory,
            (WebHostDefaults.EnvironmentKey, environment),
            ("Raft:Tls:Certificate", "missing.pfx"),
            ("Raft:Tls:Authority", "missing.pem"),
            ("Raft:Tls:Members:1", "node1"));
        HttpClient http = app.CreateClient();

        Assert.Equal("Healthy", await http.GetStringAsync("/health/ready"));
        Assert.Equal("100", await (await http.PostAsync("/add/100", null)).Content.ReadAsStringAsync());
        using StreamReader events = new(await http.GetStreamAsync("/raft/events"));
        while (await events.ReadLineAsync() is var line && line?.Contains("\"counter\"", StringComparison.Ordinal) != true)
        {
            Assert.NotNull(line);
        }

        string folder = TestNodeSpec.FolderOf(app.Services);
        Assert.NotEmpty(Directory.GetFiles(folder, "*", SearchOption.AllDirectories));
        return folder;
    }
}
