using Akka.Actor;
using Akka.Hosting;
using Akka.Hosting.Logging;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.EntityFrameworkCore;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using RaftActors.EntityFrameworkCore;
using RaftActors.Hosting;
using RaftActors.Tests.Shared;
using static RaftActors.Sqlite.Tests.StartUp.DiaryHosts;

namespace RaftActors.Sqlite.Tests.StartUp;

/// <summary>Start-up code that builds a container of its own. It runs alone, because a name has to be unique in the process.</summary>
[Collection(Alone.Name)]
public sealed class EarlyNodeSpec
{
    [Theory]
    [InlineData(false, false)]
    [InlineData(true, true)]
    public async Task Every_container_must_reach_the_data_of_the_host(bool isDisposed, bool hasPortZero)
    {
        await using DiaryHosts hosts = hasPortZero ? new() { Ports = [0] } : new();
        HostApplicationBuilder builder = NewBuilder();
        List<IServiceProvider> ofActors = [];
        await using ServiceProvider tooEarly = builder.Services.AddDbContext<Diary>(o => o.UseRaft(Diary.Name)).BuildServiceProvider();
        hosts.AddTo(builder.Services, more: akka => akka.WithActors((system, _, resolver) =>
            ofActors.Add(resolver.GetService<IHost>().Services)));
        await using ServiceProvider first = builder.Services.BuildServiceProvider();
        await using ServiceProvider second = builder.Services.BuildServiceProvider();
        await using ServiceProvider unused = builder.Services.BuildServiceProvider();

        Use(first, "first");
        Use(second, "second");
        Diary.WriteWithNew("new");
        Write(tooEarly, "too early");
        IHost host = hosts.Build(builder);
        Write(unused, "unused");
        await host.StartAsync();
        await first.DisposeAsync();
        await unused.DisposeAsync();
        Write(tooEarly, "started");

        Assert.Equal(["first", "second", "new", "too early", "unused", "started"], Read(host.Services));
        Assert.Same(host.Services, Assert.Single(ofActors));

        void Use(ServiceProvider container, string text)
        {
            Write(container, text);
            if (isDisposed)
            {
                container.Dispose();
            }
        }
    }

    [Fact]
    public async Task Web_application_must_have_its_own_log_and_keep_an_open_connection()
    {
        await using DiaryHosts hosts = new();
        WebApplicationBuilder builder = WebApplication.CreateSlimBuilder();
        builder.WebHost.UseUrls("http://127.0.0.1:0");
        builder.Logging.ClearProviders();
        hosts.AddTo(builder.Services).AddHealthChecks();
        await using ServiceProvider early = builder.Services.BuildServiceProvider();
        Diary kept = early.GetRequiredService<Diary>();
        await kept.Database.OpenConnectionAsync();
        kept.Write("before");

        WebApplication app = hosts.Keep(builder.Build());
        app.MapRaftHealthChecks();
        await app.StartAsync();
        kept.Write("after");

        Assert.Equal(["before", "after"], Read(app.Services));
        Assert.Same(
            app.Services.GetRequiredService<ILoggerFactory>(),
            app.Services.GetRequiredService<ActorSystem>().Settings.Setup.Get<LoggerFactorySetup>().Value.LoggerFactory);
    }

    [Fact]
    public async Task ConfigureServices_of_a_host_builder_may_build_a_container()
    {
        await using DiaryHosts hosts = new();
        int starts = 0;
        IHost host = hosts.Keep(new HostBuilder().ConfigureServices(services =>
        {
            hosts.AddTo(services, more: akka => akka.WithActors((_, _) => starts++));
            Write(services.BuildServiceProvider(), "early");
        }).Build());

        await host.StartAsync();

        Assert.Equal(["early"], Read(host.Services));
        Assert.Equal(1, starts);
    }

    [Fact]
    public async Task Containers_that_ask_for_the_actor_system_must_take_turns()
    {
        await using DiaryHosts hosts = new();
        HostApplicationBuilder builder = NewBuilder();
        hosts.AddTo(builder.Services);

        ActorSystem first = builder.Services.BuildServiceProvider().GetRequiredService<ActorSystem>();
        Diary.WriteWithNew("first");
        ActorSystem second = builder.Services.BuildServiceProvider().GetRequiredService<ActorSystem>();
        Diary.WriteWithNew("second");
        IHost host = hosts.Build(builder);
        await host.StartAsync();

        Assert.Equal(["first", "second"], Read(host.Services));
        Assert.All([first, second], system => Assert.True(system.WhenTerminated.IsCompleted));
    }

    [Fact]
    public async Task Test_node_must_keep_the_data_of_a_container_that_is_disposed()
    {
        string folder;
        await using (DiaryHosts hosts = new())
        {
            HostApplicationBuilder builder = NewBuilder();
            hosts.AddTo(builder.Services).AddRaftTestNode();
            await using (ServiceProvider early = builder.Services.BuildServiceProvider())
            {
                Write(early, "early");
            }

            IHost host = hosts.Build(builder);
            Assert.Equal(["early"], Read(host.Services));
            folder = host.Services.GetRequiredService<ActorSystem>().Settings.Config.GetString("raft-actors.state-directory");
            Assert.True(Directory.Exists(folder));
        }

        Assert.False(Directory.Exists(folder));
    }

    [Fact]
    public async Task Test_node_must_be_refused_once_the_real_node_has_started()
    {
        await using DiaryHosts hosts = new();
        HostApplicationBuilder builder = NewBuilder();
        await using ServiceProvider early = hosts.AddTo(builder.Services).BuildServiceProvider();
        Write(early, "real");

        Assert.Contains("Move that code after Build", Assert.Throws<InvalidOperationException>(builder.Services.AddRaftTestNode).Message);

        // The application would otherwise count as one that is still starting.
        hosts.Build(builder);
    }

    [Fact]
    public async Task Three_nodes_must_each_pass_from_their_early_node_to_their_host()
    {
        await using DiaryHosts hosts = new(3);

        IHost[] all = await Task.WhenAll(Enumerable.Range(1, 3).Select(node => Task.Run(async () =>
        {
            HostApplicationBuilder builder = NewBuilder();
            Write(hosts.AddTo(builder.Services, node).BuildServiceProvider(), $"{node}");
            IHost host = hosts.Build(builder);
            await host.StartAsync();
            return host;
        })));

        foreach (IHost host in all)
        {
            string[] lines = await Poll.RetryAsync(() => Task.Run(() => Read(host.Services)), e => e is QueryFailedException);
            Assert.Equal(["1", "2", "3"], lines.Order());
        }
    }
}
