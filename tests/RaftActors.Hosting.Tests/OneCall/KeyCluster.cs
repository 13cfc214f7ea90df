using System.Data.Common;
using System.Globalization;
using System.Security.Cryptography;
using System.Xml.Linq;
using Microsoft.AspNetCore.DataProtection;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using RaftActors.EntityFrameworkCore;
using RaftActors.EntityFrameworkCore.Hosting;
using RaftActors.Tests.Shared;

namespace RaftActors.Hosting.Tests.OneCall;

/// <summary>An application with data protection on <c>AddRaftDatabase</c>. Each node has a content root and a profile of its own.</summary>
internal sealed class KeyCluster : IAsyncDisposable
{
    public const string OldSecret = "the-old-secret-of-a-test-which-protects-nothing";
    public const string NewSecret = "the-new-secret-of-a-test-which-protects-nothing";
    public const string Text = "basket";

    public KeyCluster(int nodes) => Hosts = new HostCluster(nodes, Configure, akka => akka.WithRaftStream<RaftDatabase>("shop"))
    {
        Timeouts = HostCluster.ProductDefaults,
        CallsWithRaft = false,

        // With start-up code, the cluster's log also gets the lines from before the host's start.
        BeforeRun = (_, _) => Task.CompletedTask,
    };

    /// <summary>False for a build that has only its own database, from <c>WithRaftStream</c>.</summary>
    public bool IsShared { get => !Hosts.CallsWithRaft; set => Hosts.CallsWithRaft = !value; }

    public HostCluster Hosts { get; }

    /// <summary>The setting <c>Raft:Secret</c>. Like the properties below, it applies to later starts.</summary>
    public string? Secret { get; set; } = OldSecret;

    public string? KeysSecret { get; set; }

    public string? ImportFrom { get; set; }

    public Action<IHostApplicationBuilder>? More { get; set; }

    /// <summary>Null if the payload is refused.</summary>
    public static string? Unprotect(IServiceProvider services, string payload)
    {
        try
        {
            return services.GetDataProtector("test").Unprotect(payload);
        }
        catch (CryptographicException)
        {
            return null;
        }
    }

    public string? Unprotect(int node, string payload) => Unprotect(Hosts[node], payload);

    public string Protect(int node) => Hosts[node].GetDataProtector("test").Protect(Text);

    public DirectoryInfo ProfileOf(int node) => Directory.CreateDirectory(Hosts.Folder.File($"profile{node}"));

    public string RootOf(int node) => Directory.CreateDirectory(Hosts.Folder.File($"root{node}")).FullName + Path.DirectorySeparatorChar;

    /// <summary>The services of the application as it has run on that node's host before it was replicated.</summary>
    public ServiceProvider BeforeMove(int node) =>
        new ServiceCollection().AddDataProtection().SetApplicationName(RootOf(node)).PersistKeysToFileSystem(ProfileOf(node))
            .Services.BuildServiceProvider();

    /// <summary>The secret parts of the keys in a node's profile.</summary>
    public string[] MasterKeysInProfile(int node) =>
        [.. ProfileOf(node).GetFiles().SelectMany(file => XElement.Load(file.FullName).Descendants("masterKey")).Select(key => key.Value)];

    public async Task RestartAllAsync()
    {
        await Hosts.StopAllAsync();
        await Hosts.StartAllAsync();
    }

    public async Task<string> StoredAsync(int node = 1)
    {
        await using RaftDataSource source = new("raft-keys", Hosts[node]);
        await using DbCommand command = source.CreateCommand("SELECT group_concat(xml) FROM elements");
        return (string)(await command.ExecuteScalarAsync())!;
    }

    public ValueTask DisposeAsync() => Hosts.DisposeAsync();

    private void Configure(IHostApplicationBuilder host)
    {
        int node = int.Parse(host.Configuration["Raft:NodeId"]!, CultureInfo.InvariantCulture);
        host.Environment.ContentRootPath = RootOf(node);
        if (Secret is not null)
        {
            host.Configuration["Raft:Secret"] = Secret;
        }

        host.Configuration["RaftKeys:Secret"] = KeysSecret;
        if (IsShared)
        {
            host.Services.AddSingleton(new UserProfile(ProfileOf(node))).AddRaftDatabase("shop", ImportFrom).AddDataProtection();
        }

        More?.Invoke(host);
    }
}
