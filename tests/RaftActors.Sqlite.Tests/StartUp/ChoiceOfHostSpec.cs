using System.Data.Common;
using Dapper;
using Microsoft.EntityFrameworkCore;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using RaftActors.EntityFrameworkCore;
using RaftActors.Hosting;
using RaftActors.Sqlite.Tests.Limits;
using RaftActors.Tests.Shared;
using RaftActors.Tests.Shared.Processes;
using static RaftActors.Sqlite.Tests.StartUp.DiaryHosts;

namespace RaftActors.Sqlite.Tests.StartUp;

/// <summary>Code that knows only the database's name reaches its own host, or is refused. It runs alone, as hosts are counted.</summary>
[Collection(Alone.Name)]
public sealed class ChoiceOfHostSpec
{
    /// <summary>A program in which no code of RaftActors runs before <c>Build</c>, except for the file that the package adds.</summary>
    internal static async Task RunProgramAsync()
    {
        await using DiaryHosts hosts = new();
        HostApplicationBuilder builder = NewBuilder();
        hosts.AddTo(builder.Services);
        IHost host = hosts.Build(builder);
        Diary.WriteWithNew("found");
        await host.StartAsync();
        await Console.Out.WriteLineAsync($"The host has {Read(host.Services).Single()} it.");
    }

    [Fact]
    public async Task First_use_of_a_process_may_be_a_context_without_services() =>
        (await TestProgram.Dotnet(ShopProgram.Assembly, nameof(ChoiceOfHostSpec)).RunAsync()).MustBe(0, "The host has found it.");

    [Fact]
    public async Task Every_stage_of_the_host_must_reach_its_node()
    {
        await using DiaryHosts hosts = new();
        HostApplicationBuilder builder = NewBuilder();
        string[] lines = [];
        builder.Services.AddSingleton<IHostedService>(_ => new Writer("before", onStopped: () => lines = ReadWithNew()));
        hosts.AddTo(builder.Services).AddSingleton<IHostedService>(_ => new Writer("after"));
        AssertRefused("or is not built yet", () => Diary.WriteWithNew("registered"));

        IHost host = hosts.Build(builder);
        IHostApplicationLifetime lifetime = host.Services.GetRequiredService<IHostApplicationLifetime>();
        lifetime.ApplicationStarted.Register(() => Diary.WriteWithNew("started"));
        lifetime.ApplicationStopping.Register(() => Diary.WriteWithNew("stopping"));
        await host.StartAsync();
        await using (ServiceProvider ofLibrary = new ServiceCollection().AddDbContext<Diary>().BuildServiceProvider())
        {
            Write(ofLibrary, "library");
        }

        await host.StopAsync();

        Assert.Equal(
            ["create before", "create after", "start before", "start after", "started", "library", "stopping", "stop after", "stop before"],
            lines);
        AssertRefused("its host has stopped", () => Diary.WriteWithNew("stopped"));
    }

    [Fact]
    public async Task Callback_of_AddAkka_must_be_refused()
    {
        await using DiaryHosts hosts = new();
        HostApplicationBuilder builder = NewBuilder();
        hosts.AddTo(builder.Services, more: _ => Diary.WriteWithNew("callback"));
        hosts.Build(builder);

        AssertRefused("within the callback of AddAkka", () => Diary.WriteWithNew("built"));
    }

    [Fact]
    public async Task Name_must_be_refused_while_two_hosts_have_it()
    {
        await using DiaryHosts ones = new(), others = new(), strangers = new();
        IHost one = Build(ones, Diary.Name);
        IHost other = Build(others, Diary.Name);
        Build(strangers, "another");
        AssertRefused("2 hosts in this process", () => Diary.WriteWithNew("built"));

        await Task.WhenAll(one.StartAsync(), other.StartAsync());
        AssertRefused("2 hosts in this process", () => Diary.WriteWithNew("started"));
        new RaftDataSource(Diary.Name, other.Services).Migrate(() => Diary.WriteWithNew("other"));
        Assert.Equal(["other"], Read(other.Services));

        await other.StopAsync();
        Diary.WriteWithNew("one");
        Assert.Equal(["one"], Read(one.Services));

        static IHost Build(DiaryHosts hosts, string database)
        {
            HostApplicationBuilder builder = NewBuilder();
            hosts.AddTo(builder.Services, database: database);
            return hosts.Build(builder);
        }
    }

    [Fact]
    public async Task Connection_must_not_pass_to_the_next_host()
    {
        await using DiaryHosts hosts = new();
        IHost first = await StartTestHostAsync(hosts, "first");
        await using DbConnection connection = await new RaftDataSource(Diary.Name).OpenConnectionAsync();
        Assert.Equal("first", await connection.ExecuteScalarAsync<string>("SELECT Text FROM Line"));

        await first.StopAsync();
        await StartTestHostAsync(hosts, "second");

        await Assert.ThrowsAsync<QueryFailedException>(() => connection.ExecuteScalarAsync("SELECT Text FROM Line"));
    }

    [Fact]
    public async Task Parallel_test_hosts_must_each_serve_their_own_code()
    {
        await using DiaryHosts hosts = new();
        IHost running = await StartTestHostAsync(hosts, "running");

        IHost[] both = await Task.WhenAll(Task.Run(() => StartAsync("a")), Task.Run(() => StartAsync("b")));

        Assert.Equal(["built a", "create a", "start a"], Read(both[0].Services));
        Assert.Equal(["built b", "create b", "start b"], Read(both[1].Services));
        Assert.Equal(["running"], Read(running.Services));
        AssertRefused("3 hosts in this process", () => Diary.WriteWithNew("test"));

        async Task<IHost> StartAsync(string name)
        {
            HostApplicationBuilder builder = NewBuilder();
            hosts.AddTo(builder.Services).AddSingleton<IHostedService>(_ => new Writer(name, writesAtStop: false)).AddRaftTestNode();
            IHost host = hosts.Build(builder);
            Diary.WriteWithNew($"built {name}");
            await host.StartAsync();

            // From here on, this is the test's code, which may mean any host.
            AssertRefused("hosts in this process", () => Diary.WriteWithNew("test"));
            return host;
        }
    }

    private static async Task<IHost> StartTestHostAsync(DiaryHosts hosts, string line)
    {
        HostApplicationBuilder builder = NewBuilder();
        hosts.AddTo(builder.Services).AddRaftTestNode();
        IHost host = hosts.Build(builder);
        await host.StartAsync();
        Write(host.Services, line);
        return host;
    }

    private static string[] ReadWithNew()
    {
        using Diary diary = new(new DbContextOptionsBuilder<Diary>().UseRaft(Diary.Name).Options);
        return diary.Read();
    }

    private static void AssertRefused(string reason, Action use) =>
        Assert.Contains(reason, Assert.Throws<InvalidOperationException>(use).Message);

    private sealed class Writer : IHostedService
    {
        private readonly string _name;
        private readonly bool _writesAtStop;
        private readonly Action? _onStopped;

        public Writer(string name, bool writesAtStop = true, Action? onStopped = null)
        {
            _name = name;
            _writesAtStop = writesAtStop;
            _onStopped = onStopped;
            Diary.WriteWithNew($"create {name}");
        }

        public Task StartAsync(CancellationToken cancellationToken) =>
            Task.Run(() => Diary.WriteWithNew($"start {_name}"), cancellationToken);

        public Task StopAsync(CancellationToken cancellationToken)
        {
            if (_writesAtStop)
            {
                Diary.WriteWithNew($"stop {_name}");
            }

            _onStopped?.Invoke();
            return Task.CompletedTask;
        }
    }
}
