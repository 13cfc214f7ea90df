using System.Collections.Concurrent;
using System.Runtime.InteropServices;
using Akka.Hosting;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.FileProviders;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Primitives;
using RaftActors.Hosting.Watchers;
using RaftActors.Tests.Shared;

namespace RaftActors.Hosting.Tests;

/// <summary>A data folder below the content root, and the host's watcher of appsettings.json. Only Linux excludes the folder.</summary>
public sealed class FileWatcherSpec : IAsyncLifetime
{
    private readonly InProcessCluster _node = new(1);
    private int _edits;

    private string Root => _node.Folder.Path;

    public Task InitializeAsync() => File.WriteAllTextAsync(Path.Combine(Root, "appsettings.json"), "{}");

    public Task DisposeAsync() => _node.DisposeAsync().AsTask();

    [Theory]
    [InlineData(nameof(WebApplication))]
    [InlineData(nameof(HostApplicationBuilder))]
    [InlineData(nameof(HostBuilder))]
    public async Task Writes_must_not_reach_the_watcher_and_other_files_must(string kind)
    {
        string assets = Directory.CreateDirectory(Path.Combine(Root, "assets")).FullName;
        using IHost host = Build(kind);
        IConfigurationRoot configuration = (IConfigurationRoot)host.Services.GetRequiredService<IConfiguration>();
        IFileProvider files = configuration.Providers.OfType<FileConfigurationProvider>().First().Source.FileProvider!;
        IChangeToken earlier = host.Services.GetRequiredService<IHostEnvironment>().ContentRootFileProvider.Watch("assets/**");
        await host.StartAsync();
        RaftStream<Add, long> counter = host.Services.GetRequiredService<RaftStream<Add, long>>();

        await MustBecomeQuietAsync(async () =>
        {
            await counter.ProposeAsync(new Add(1));
            await counter.Stream.TakeSnapshotAsync();
        });

        // The first store may be created at any time.
        string store = Directory.CreateDirectory(Path.Combine(_node.DataOf(1), "state", "stream")).FullName;
        await MustBecomeQuietAsync(() => File.AppendAllTextAsync(Path.Combine(store, "pages"), "page"));

        await File.WriteAllTextAsync(Path.Combine(assets, "site.css"), "p {}");
        await Poll.UntilAsync(() => earlier.HasChanged);
        await host.StopAsync();

        Task MustBecomeQuietAsync(Func<Task> write) => Poll.UntilAsync(async () =>
        {
            IChangeToken data = files.Watch("1/**");
            await write();

            // The watcher reports in order.
            string edit = $"{++_edits}";
            ReplaceSettings(edit);
            await Poll.UntilAsync(() => configuration["Edit"] == edit);
            return !data.HasChanged || !OperatingSystem.IsLinux();
        });
    }

    [Fact]
    public async Task Only_watchers_of_the_root_must_lose_the_folder()
    {
        if (!OperatingSystem.IsLinux())
        {
            return;
        }

        string log = Path.Combine(Root, "log"), segment = Path.Combine(Directory.CreateDirectory(Path.Combine(log, "a b")).FullName, "1");
        using Events ofRoot = new(Root), ofLog = new(log);

        Assert.Equal(2, InotifyWatches.Remove(Root, [log, Path.Combine(Root, "missing")]));
        Assert.Equal(0, InotifyWatches.Remove(Root, [log]));
        await File.WriteAllTextAsync(segment, "entry");
        await File.WriteAllTextAsync(Path.Combine(Root, "last"), "");

        await Poll.UntilAsync(() => ofRoot.Paths.Count > 0 && ofLog.Paths.Contains(segment));
        Assert.Equal(Path.Combine(Root, "last"), ofRoot.Paths.First());
    }

    /// <summary>As Kubernetes updates a ConfigMap. .NET notices that only by polling.</summary>
    [Fact]
    public async Task Polled_settings_must_follow_a_replaced_link()
    {
        if (!OperatingSystem.IsLinux())
        {
            return;
        }

        string link = Path.Combine(Root, "..data");
        Publish("first", DateTime.UtcNow.AddMinutes(-1));
        File.CreateSymbolicLink(Path.Combine(Root, "mounted.json"), "..data/mounted.json");
        using PhysicalFileProvider polled = new(Root) { UsePollingFileWatcher = true, UseActivePolling = true };
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(new() { ContentRootPath = Root });
        builder.Configuration.AddJsonFile(polled, "mounted.json", optional: false, reloadOnChange: true);
        AddNode(builder.Services);
        using IHost host = builder.Build();
        await host.StartAsync();

        Publish("second", DateTime.UtcNow);
        await Poll.UntilAsync(() => builder.Configuration["Edit"] == "second");
        await host.StopAsync();

        void Publish(string edit, DateTime written)
        {
            string file = Path.Combine(Directory.CreateDirectory(Path.Combine(Root, $"..{edit}")).FullName, "mounted.json");
            File.WriteAllText(file, $$"""{ "Edit": "{{edit}}" }""");
            File.SetLastWriteTimeUtc(file, written);
            File.CreateSymbolicLink($"{link}_tmp", $"..{edit}");
            Assert.Equal(0, Rename($"{link}_tmp", link));
        }
    }

    // .NET neither replaces a link to a folder in one step, nor moves one as a file.
    [DllImport("libc", EntryPoint = "rename", CharSet = CharSet.Ansi)]
    private static extern int Rename(string from, string to);

    private void ReplaceSettings(string edit)
    {
        File.WriteAllText(Path.Combine(Root, "edited"), $$"""{ "Edit": "{{edit}}" }""");
        File.Move(Path.Combine(Root, "edited"), Path.Combine(Root, "appsettings.json"), overwrite: true);
    }

    private IHost Build(string kind)
    {
        switch (kind)
        {
            case nameof(WebApplication):
                WebApplicationBuilder web = WebApplication.CreateBuilder(new WebApplicationOptions { ContentRootPath = Root });
                web.WebHost.UseUrls("http://127.0.0.1:0");
                AddNode(web.Services);
                return web.Build();
            case nameof(HostApplicationBuilder):
                HostApplicationBuilder plain = Host.CreateApplicationBuilder(new HostApplicationBuilderSettings { ContentRootPath = Root });
                AddNode(plain.Services);
                return plain.Build();
            default:
                return Host.CreateDefaultBuilder().UseContentRoot(Root).ConfigureServices(AddNode).Build();
        }
    }

    private void AddNode(IServiceCollection services) => services
        .AddLogging(logging => logging.ClearProviders())
        .AddAkka("counters", akka => akka
            .WithRaft(raft =>
            {
                (raft.NodeId, raft.DataPath, raft.Hocon) = (1, _node.DataOf(1), _node.Timeouts);
                raft.Nodes["1"] = _node.Address(1);
            })
            .WithRaftStream<Counter>("counter"))
        .AddRaftStream<Add, long>("counter");

    private sealed class Events : IDisposable
    {
        private readonly FileSystemWatcher _watcher;

        public Events(string folder)
        {
            _watcher = new(folder) { IncludeSubdirectories = true };
            _watcher.Created += (_, e) => Paths.Enqueue(e.FullPath);
            _watcher.Changed += (_, e) => Paths.Enqueue(e.FullPath);
            _watcher.EnableRaisingEvents = true;
        }

        public ConcurrentQueue<string> Paths { get; } = new();

        public void Dispose() => _watcher.Dispose();
    }
}
