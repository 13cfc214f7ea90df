using Akka.Actor;
using Akka.Hosting;
using Microsoft.EntityFrameworkCore;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using RaftActors.EntityFrameworkCore;
using RaftActors.Hosting.Tests.Database;
using RaftActors.Hosting.Tests.Network;
using RaftActors.Tests.Shared;
using RaftActors.Tests.Shared.Processes;

namespace RaftActors.Hosting.Tests.OneCall;

/// <summary>One host of <c>AddRaftDatabase</c>, with as few settings as a user has.</summary>
public sealed class DefaultsSpec : IDisposable
{
    // Other tests in this process have a database "blogs", and a context from new finds its host by the name.
    private readonly string _name = $"db{Guid.NewGuid():N}";
    private readonly ProcessGroup _node = new(output: null);

    private TemporaryFolder Root => _node.Folder;

    public void Dispose() => _node.Dispose();

    [Fact]
    public async Task Development_must_need_no_setting_and_keep_its_data()
    {
        Assert.Equal(1, await RunAsync(NewBuilder(Environments.Development)));
        Assert.Equal(2, await RunAsync(NewBuilder(Environments.Development), system => Assert.Equal("127.0.0.1", AddressOf(system).Host)));

        Assert.Equal("*\n", await File.ReadAllTextAsync(Root.File(".raft/.gitignore")));
    }

    [Fact]
    public async Task Second_development_host_must_be_told_to_stop_the_first_or_to_use_a_test_node()
    {
        HostApplicationBuilder builder = NewBuilder(Environments.Development);
        builder.Services.AddRaftDatabase(_name);
        using IHost first = builder.Build();
        await first.StartAsync();

        Exception refusal = await Assert.ThrowsAsync<RaftConfigurationException>(() => RunAsync(NewBuilder(Environments.Development)));

        Assert.Matches("is running already.*dotnet ef.*AddRaftTestNode", refusal.Message);
        await first.StopAsync();
    }

    [Theory]
    [InlineData("Development", "Default", "Information", false)]
    [InlineData("Development", "Default", "Debug", true)]
    [InlineData("Development", "RaftActors", "Information", true)]
    [InlineData("Production", "Default", "Information", true)]
    public void Elections_must_be_logged_except_in_development(string environment, string category, string level, bool isLogged)
    {
        HostApplicationBuilder builder = NewBuilder(environment);
        builder.Configuration[$"Logging:LogLevel:{category}"] = level;
        builder.Logging.AddConsole().AddConfiguration(builder.Configuration.GetSection("Logging"));
        builder.Services.AddRaftDatabase(_name);
        using IHost host = builder.Build();
        ILoggerFactory loggers = host.Services.GetRequiredService<ILoggerFactory>();

        Assert.Equal(isLogged, loggers.CreateLogger("RaftActors.Node").IsEnabled(LogLevel.Information));
        Assert.True(loggers.CreateLogger("RaftActors.Hosting").IsEnabled(LogLevel.Information));
    }

    [Theory]
    [InlineData("Raft:Nodes", "only Development runs without settings")]
    [InlineData("NodeId", "Say which node", "DataPath=data", "Nodes:1=localhost:1")]
    [InlineData("Raft:Secret", "AllowPlaintext", "NodeId=1", "DataPath=data", "Nodes:1=localhost:1", "ListenOn=0.0.0.0")]
    [InlineData("Raft:Secret", "at least 32", "NodeId=1", "DataPath=data", "Nodes:1=localhost:1", "Secret=Tr0ub4dor&3")]
    [InlineData("Secret", "is empty", "NodeId=1", "DataPath=data", "Nodes:1=localhost:1", "Secret=")]
    public async Task Elsewhere_a_missing_or_unsafe_setting_must_be_refused(string key, string reason, params string[] settings)
    {
        string message = $"{await Assert.ThrowsAnyAsync<Exception>(() => RunAsync(NewBuilder(Environments.Staging, settings)))}";

        Assert.Contains(key, message);
        Assert.Contains(reason, message);
        Assert.DoesNotContain("Tr0ub4dor", message);
    }

    [Theory]
    [InlineData("AllowPlaintext=true", "akka.tcp")]
    [InlineData($"Secret={Site.Secret}", "akka.ssl.tcp")]
    public async Task Node_must_listen_beyond_loopback_with_a_secret_or_a_permission(string setting, string protocol) => await RunAsync(
        NewBuilder(Environments.Production, [.. OneNode(), "ListenOn=0.0.0.0", setting]),
        system => Assert.Equal(protocol, AddressOf(system).Protocol));

    [Theory]
    [InlineData(true)]
    [InlineData(true, "DataPath=data")]
    [InlineData(false)]
    [InlineData(false, "DataPath=../data/{NodeId}")]
    public async Task Every_call_must_refuse_a_data_path_that_moves_with_the_release(bool isOneCall, params string[] settings)
    {
        HostApplicationBuilder builder = NewBuilder(Environments.Production, ["NodeId=1", $"Nodes:1={_node.AddressOf(1)}", .. settings]);
        if (!isOneCall)
        {
            builder.Services.AddAkka("mine", akka => akka.WithRaft(builder.Configuration.GetSection("Raft")));
        }

        Exception refusal = await Assert.ThrowsAsync<RaftConfigurationException>(() => RunAsync(builder));

        Assert.Matches("Raft:DataPath.*must be an absolute path", refusal.Message);
    }

    [Theory]
    [InlineData("NodeId", "2")]
    [InlineData("Secret", Site.Secret)]
    [InlineData("Join", "true")]
    [InlineData("ListenOn", "0.0.0.0")]
    public async Task Development_must_not_give_a_node_of_a_cluster_a_private_database(string option, string value)
    {
        HostApplicationBuilder builder = NewBuilder(Environments.Development, $"{option}={value}");

        Exception refusal = await Assert.ThrowsAsync<RaftConfigurationException>(() => RunAsync(builder));

        Assert.Contains($"is missing, although Raft:{option} is set", refusal.Message);
        Assert.False(Directory.Exists(Root.File(".raft")));
    }

    [Theory]
    [InlineData("ListenOn=0.0.0.0", "is missing. This node would listen on 0.0.0.0 in plaintext")]
    [InlineData($"Secret={Site.Secret}", "is set, but the options of this node lack it")]
    public async Task Options_in_code_must_not_leave_the_port_open(string setting, string reason)
    {
        HostApplicationBuilder builder = NewBuilder(Environments.Production, setting);
        builder.Services.AddAkka("mine", akka => akka.WithRaft(options =>
        {
            options.NodeId = 1;
            options.Nodes["1"] = _node.AddressOf(1);
            options.DataPath = Root.File("data");
            options.ListenOn = builder.Configuration["Raft:ListenOn"];
        }));

        Assert.Contains(reason, $"{await Assert.ThrowsAnyAsync<Exception>(() => RunAsync(builder))}");
    }

    [Fact]
    public async Task A_renamed_database_must_wait_until_it_is_told_which_data_is_meant()
    {
        string former = $"{_name}former";
        HostApplicationBuilder first = NewBuilder(Environments.Production, OneNode());
        first.Services.AddRaftDatabase(_name, configure: stream => stream.Id = RaftStreamOptions.IdOf(former).Value);
        Assert.Equal(1, await StartAndAddAsync(first));

        HostApplicationBuilder renamed = NewBuilder(Environments.Production, OneNode());
        renamed.Services.AddRaftDatabase(_name);
        await MustNotServeAsync(renamed, $"does not declare (IDs {RaftStreamOptions.IdOf(former)})");

        HostApplicationBuilder same = NewBuilder(Environments.Production, OneNode());
        same.Services.AddRaftDatabase(_name, configure: stream => stream.Id = RaftStreamOptions.IdOf(former).Value);
        Assert.Equal(2, await StartAndAddAsync(same));
        Assert.Equal(1, await RunAsync(NewBuilder(Environments.Production, [.. OneNode(), $"UnusedStreams:0={former}"])));
    }

    [Fact]
    public async Task A_node_without_its_volumes_must_not_import_the_old_file_again()
    {
        string source = $"Data Source={Root.File("blogs.db")};Pooling=False";
        await using (BlogContext plain = new(new DbContextOptionsBuilder<BlogContext>().UseSqlite(source).Options))
        {
            await AddAsync(plain);
        }

        Directory.CreateDirectory(Root.File("backups"));
        Assert.Equal(2, await StartAndAddAsync(Importing()));
        string[] volumes = [Root.File("data"), Root.File("backups")];
        Array.ForEach(volumes, volume => Directory.Move(volume, $"{volume}.unmounted"));
        Array.ForEach(volumes, volume => Directory.CreateDirectory(volume));

        await MustNotServeAsync(Importing(), "has had data in");

        Array.ForEach(volumes, TemporaryFolder.Delete);
        Array.ForEach(volumes, volume => Directory.Move($"{volume}.unmounted", volume));
        Assert.Equal(3, await StartAndAddAsync(Importing()));

        HostApplicationBuilder Importing()
        {
            HostApplicationBuilder builder = NewBuilder(Environments.Production, [.. OneNode(), $"BackupPath={Root.File("backups")}"]);
            builder.Services.AddRaftDatabase(_name, importFrom: source);
            return builder;
        }
    }

    [Fact]
    public void Every_way_to_bind_the_settings_must_say_when_trimming_has_hidden_them()
    {
        IConfiguration section = new ConfigurationRoot([new HiddenFromBinder()]);
        section["NodeId"] = "1";
        Action[] ways =
        [
            () => new RaftNodeOptions().Bind(section, NewBuilder(Environments.Development).Environment),
            () => section.BindRaftOptions(new RaftNodeOptions()),
            () => new AkkaConfigurationBuilder(new ServiceCollection(), _name).WithRaft(section),
        ];

        Assert.All(ways, bind => Assert.Contains("this program is trimmed", Assert.Throws<RaftConfigurationException>(bind).Message));
    }

    [Theory]
    [InlineData(true, false)]
    [InlineData(false, false)]
    [InlineData(true, true)]
    [InlineData(false, true)]
    public async Task Call_must_join_the_application_s_actor_system_and_node(bool isAkkaFirst, bool hasNode)
    {
        int starts = 0;
        HostApplicationBuilder builder = NewBuilder(Environments.Production, OneNode());
        _ = isAkkaFirst ? builder.Services : builder.Services.AddRaftDatabase(_name);
        builder.Services.AddAkka("mine", akka =>
            (hasNode ? akka.WithRaft(builder.Configuration.GetSection("Raft")) : akka).WithActors((_, _) => starts++));
        _ = isAkkaFirst ? builder.Services.AddRaftDatabase(_name) : builder.Services;

        await StartAndAddAsync(builder, system => Assert.Equal("mine", system.Name));

        Assert.Equal(1, starts);
    }

    [Fact]
    public async Task Context_from_new_must_work_before_Build()
    {
        HostApplicationBuilder builder = NewBuilder(Environments.Development);
        builder.Services.AddRaftDatabase(_name);

        Assert.Equal(1, await AddWithoutServicesAsync());
        Assert.Equal(2, await StartAndAddAsync(builder));
    }

    [Theory]
    [InlineData(false, false)]
    [InlineData(false, true)]
    [InlineData(true, false)]
    public async Task Context_from_new_must_not_reach_another_host_before_Build(bool isSameName, bool isDeclaredInAkka)
    {
        string otherName = isSameName ? _name : $"{_name}other";
        HostApplicationBuilder otherBuilder = NewBuilder(Environments.Production, OneNode());
        otherBuilder.Services.AddRaftDatabase(otherName).AddDbContextFactory<BlogContext>(options => options.UseRaft(otherName));
        using IHost other = otherBuilder.Build();
        await other.StartAsync();
        HostApplicationBuilder builder = NewBuilder(Environments.Development);
        _ = isDeclaredInAkka
            ? builder.Services.AddRaftDatabase($"{_name}second").AddAkka("mine", akka => akka
                .WithRaft(options => options.Bind(builder.Configuration.GetSection("Raft"), builder.Environment))
                .WithRaftStream<RaftDatabase>(_name))
            : builder.Services.AddRaftDatabase(_name);

        Assert.Equal(1, await AddWithoutServicesAsync());
        Assert.Equal(2, await AddWithoutServicesAsync());
        Assert.Equal(3, await StartAndAddAsync(builder));

        await using BlogContext its = await other.Services.GetRequiredService<IDbContextFactory<BlogContext>>().CreateDbContextAsync();
        Assert.Equal(1, await AddAsync(its));
        await other.StopAsync();
    }

    [Fact]
    public async Task Context_from_new_must_prefer_a_host_to_a_builder_that_was_abandoned_before_its_Build()
    {
        HostApplicationBuilder builder = NewBuilder(Environments.Production, OneNode());
        builder.Services.AddRaftDatabase(_name);
        HostApplicationBuilder abandoned = NewBuilder(Environments.Development);
        abandoned.Services.AddRaftDatabase(_name);
        using IHost host = builder.Build();
        await host.StartAsync();

        Assert.Equal(1, await AddWithoutServicesAsync());

        Assert.False(Directory.Exists(Root.File(".raft")));
        GC.KeepAlive(abandoned);
        await host.StopAsync();
    }

    [Fact]
    public async Task Existing_file_must_be_imported_once_and_be_required_outside_of_development()
    {
        string source = $"Data Source={Root.File("blogs.db")};Pooling=False";
        HostApplicationBuilder Importing(string environment, params string[] settings)
        {
            HostApplicationBuilder builder = NewBuilder(environment, settings);
            builder.Services.AddRaftDatabase(_name, importFrom: source);
            return builder;
        }

        string[] node = OneNode();
        Assert.Equal(1, await StartAndAddAsync(Importing(Environments.Development)));
        Assert.Contains("blogs.db", $"{await Assert.ThrowsAnyAsync<Exception>(() => StartAndAddAsync(Importing("Production", node)))}");
        await using (BlogContext plain = new(new DbContextOptionsBuilder<BlogContext>().UseSqlite(source).Options))
        {
            await AddAsync(plain);
        }

        Assert.Equal(2, await StartAndAddAsync(Importing(Environments.Production, node)));
        Assert.Equal(3, await StartAndAddAsync(Importing(Environments.Production, node)));
    }

    private static Address AddressOf(ActorSystem system) => ((ExtendedActorSystem)system).Provider.DefaultAddress;

    private static async Task<int> AddAsync(BlogContext db)
    {
        await db.Database.EnsureCreatedAsync();
        db.Add(new Blog { Name = $"{Guid.NewGuid()}" });
        await db.SaveChangesAsync();
        return await db.Blogs.CountAsync();
    }

    private async Task<int> AddWithoutServicesAsync()
    {
        await using BlogContext db = new(new DbContextOptionsBuilder<BlogContext>().UseRaft(_name).Options);
        return await AddAsync(db);
    }

    private async Task MustNotServeAsync(HostApplicationBuilder builder, string reason)
    {
        using IHost host = builder.Build();
        await host.StartAsync();
        StreamStatus status = await host.Services.GetRequiredService<ActorSystem>().GetRaftStream(_name)
            .UntilAsync(status => status.HealthReason?.Contains(reason, StringComparison.Ordinal) == true);
        HealthReport health = await host.Services.GetRequiredService<HealthCheckService>().CheckHealthAsync();

        Assert.Equal((false, HealthStatus.Unhealthy), (status.IsReady, health.Status));
        await host.StopAsync();
    }

    private string[] OneNode() => ["NodeId=1", $"Nodes:1={_node.AddressOf(1)}", $"DataPath={Root.File("data")}"];

    private HostApplicationBuilder NewBuilder(string environment, params string[] settings)
    {
        HostApplicationBuilder builder =
            Host.CreateEmptyApplicationBuilder(new() { EnvironmentName = environment, ContentRootPath = Root.Path });
        builder.Configuration.AddCommandLine([.. settings.Select(setting => $"--Raft:{setting}"), "--Raft:Hocon=akka.loglevel = OFF"]);
        return builder;
    }

    private Task<int> RunAsync(HostApplicationBuilder builder, Action<ActorSystem>? check = null)
    {
        builder.Services.AddRaftDatabase(_name);
        return StartAndAddAsync(builder, check);
    }

    /// <summary>Adds a blog before the host starts, and returns the number of blogs.</summary>
    private async Task<int> StartAndAddAsync(HostApplicationBuilder builder, Action<ActorSystem>? check = null)
    {
        builder.Services.AddDbContextFactory<BlogContext>(options => options.UseRaft(_name));
        using IHost host = builder.Build();
        await using BlogContext db = await host.Services.GetRequiredService<IDbContextFactory<BlogContext>>().CreateDbContextAsync();
        await AddAsync(db);
        await host.StartAsync();
        int count = await db.Blogs.CountAsync();
        check?.Invoke(host.Services.GetRequiredService<ActorSystem>());
        await host.StopAsync();
        return count;
    }

    /// <summary>Settings that can be read by their keys, but that the binder does not copy, as in a trimmed program.</summary>
    private sealed class HiddenFromBinder : ConfigurationProvider
    {
        public override IEnumerable<string> GetChildKeys(IEnumerable<string> earlierKeys, string? parentPath) => [];
    }
}
