using System.Security.Cryptography.X509Certificates;
using System.Text;
using System.Text.RegularExpressions;
using Akka.Actor;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using RaftActors.Hosting.Tests.Catalog;
using RaftActors.Tests.Shared;
using RaftActors.Tests.Shared.Processes;

namespace RaftActors.Hosting.Tests.Network;

/// <summary>What docs/operations/security.md prints, run as it stands.</summary>
public sealed partial class SecurityManualSpec
{
    private static readonly string Page =
        File.ReadAllText(Path.Combine(Repository.Root, "docs/operations/security.md")).ReplaceLineEndings("\n");

    [Fact]
    public async Task Certificates_and_files_of_the_manual_must_give_a_cluster_that_an_operator_can_use()
    {
        await using Site site = new(3);
        await RunAsync(site, Block("openssl req"));
        using X509Certificate2 ops = X509CertificateLoader.LoadCertificateFromFile(site.Folder.File("ops.crt"));
        Assert.False(ops.Extensions.OfType<X509BasicConstraintsExtension>().Single().CertificateAuthority);

        ActorSystem[] nodes = await site.NodesAsync(node => node.Tls = TlsOf(site, $"node{node.NodeId}"));
        await Site.LeaderAsync(nodes);
        Assert.Equal(5, await Site.AddAsync(await site.ClientAsync(site.AddressOf(2), TlsOf(site, "web")), 5));
        await Poll.UntilAsync(() => site.ReadinessAsync(1), report => report.Status == HealthStatus.Healthy);

        await File.WriteAllTextAsync(site.Folder.File("ops.json"), WithAddresses(site, Block("ops.crt")));
        foreach (string command in WithAddresses(site, Block("raftactors status")).Split('\n', StringSplitOptions.RemoveEmptyEntries))
        {
            ProcessResult result = await Tool.Program([.. command.Split(' ')[1..], "--timeout", "60"]).In(site.Folder.Path).RunAsync();
            Assert.Empty(result.MustBe(0).Errors);
        }
    }

    [Fact]
    public async Task Certificate_near_its_expiry_must_show_in_health_and_tool()
    {
        await using Site site = new();
        RaftTlsOptions tls = site.Tls("node1", ageInDays: 90);
        await Site.LeaderAsync(await site.NodeAsync(1, node => node.Tls = tls));

        HealthReport health = await Poll.UntilAsync(() => site.ReadinessAsync(1), report => report.Status != HealthStatus.Unhealthy);
        Assert.Equal(HealthStatus.Degraded, health.Status);
        Assert.Contains("the certificate [CN=node1] expires at", health.Entries["raft-ready"].Description, StringComparison.Ordinal);

        string file = site.Folder.File("ops.json");
        await File.WriteAllTextAsync(file, System.Text.Json.JsonSerializer.Serialize(new { Raft = new { Tls = tls } }));
        (await Tool.RunAsync("status", "--nodes", site.AddressOf(1), "--config", file, "--timeout", "60"))
            .MustBe(0, "warning: the certificate [CN=node1] expires at");
    }

    private static string Block(string text) =>
        Fence().Matches(Page).Select(m => m.Groups[1].Value).Single(block => block.Contains(text, StringComparison.Ordinal));

    private static async Task RunAsync(Site site, string script) =>
        (await new TestProgram("sh", "-ec", script).In(site.Folder.Path).RunAsync()).MustBe(0);

    private static string WithAddresses(Site site, string text) => Host().Replace(text, m => site.AddressOf(m.Groups[1].Value[0] - '0'));

    private static RaftTlsOptions TlsOf(Site site, string holder)
    {
        string json = $"{{ {Block("node1.crt").Replace("\"node1.", $"\"{holder}.", StringComparison.Ordinal)} }}";
        using MemoryStream stream = new(Encoding.UTF8.GetBytes(json));
        RaftTlsOptions tls = new ConfigurationBuilder().AddJsonStream(stream).Build().GetSection("Raft:Tls")
            .Get<RaftTlsOptions>(binder => binder.ErrorOnUnknownConfiguration = true)!;
        (tls.Certificate, tls.Key, tls.Authority) =
            (site.Folder.File(tls.Certificate!), site.Folder.File(tls.Key!), site.Folder.File(tls.Authority!));
        return tls;
    }

    [GeneratedRegex(@"^```\w+\n(.*?)^```$", RegexOptions.Multiline | RegexOptions.Singleline)]
    private static partial Regex Fence();

    [GeneratedRegex(@"host(\d):4251")]
    private static partial Regex Host();
}
