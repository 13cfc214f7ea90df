using System.Diagnostics;
using System.Globalization;
using System.Text.RegularExpressions;
using RaftActors.Tests.Shared;

namespace RaftActors.Hosting.Tests.Kubernetes;

/// <summary>
/// The manifest beside WebCounter, without a cluster to run it: processes with the settings that it gives its containers, asked where its
/// probes ask, and repaired with the commands that the README names.
/// </summary>
[Trait("Tier", "Full")]
public sealed partial class KubernetesSpec : IDisposable
{
    private static readonly string Example = Path.Combine(Repository.Root, "examples", "WebCounter");

    private readonly Manifest _manifest = new(Path.Combine(Example, "kubernetes.yaml"));
    private readonly TemporaryFolder _data = new();

    public void Dispose() => _data.Dispose();

    [Fact]
    public void Members_must_know_each_other_by_the_names_of_their_pods() =>
        Assert.Equal(_manifest.Pods.Select(p => $"{p}:4001"), Enumerable.Range(1, 3).Select(n => _manifest.Settings[$"Raft:Nodes:{n}"]));

    [Fact]
    public async Task Member_that_lost_its_volume_must_come_back_as_the_README_says()
    {
        await using Network.Site issuer = new();
        RaftTlsOptions secret = issuer.Tls("counter");
        Dictionary<string, string> mounted =
            new() { ["/tls/tls.crt"] = secret.Certificate!, ["/tls/tls.key"] = secret.Key!, ["/tls/ca.crt"] = secret.Authority! };
        Assert.All(mounted.Keys, file => Assert.Contains(file, _manifest.Settings.Values));
        Dictionary<string, string> settings = _manifest.Settings.Where(s => !s.Key.StartsWith("Raft:Nodes:", StringComparison.Ordinal))
            .ToDictionary(s => s.Key, s => mounted.GetValueOrDefault(s.Value, s.Value));
        await using WebServers servers = new(Path.Combine(AppContext.BaseDirectory, "WebCounter.dll"), _data.Path);
        int[] pods = [Start(1), Start(2), Start(3)];
        await Task.WhenAll(pods.Select(p => servers.UntilAsync(p, _manifest.PathOf("readinessProbe"))));
        Assert.Equal(5, await servers.AddOnceAsync(pods[0], 5));

        servers.Kill(pods[1]);
        await servers.EndedAsync(pods[1]);
        Directory.Delete(VolumeOf(2), recursive: true);
        int again = Start(2);
        await servers.UntilAsync(again, _manifest.PathOf("livenessProbe"));

        // The lost member may have led: a read is answered when another does.
        await servers.UntilAsync(pods[0], string.Empty);
        MatchCollection commands = Commands().Matches(await File.ReadAllTextAsync(Path.Combine(Example, "README.md")));
        Assert.Equal(2, commands.Count);
        foreach (Match command in commands)
        {
            string arguments = PodAddress().Replace(command.Groups[1].Value, pod => servers.AddressOf(pod.Groups[1].Value[0] - '0'));
            await RunAsync(arguments.Split(' '), settings);
        }

        await servers.UntilAsync(again, _manifest.PathOf("readinessProbe"));
        Assert.Equal(5, await servers.TotalAsync(again));

        int Start(int node) => servers.Start(
        [
            .. settings.SelectMany(s => new[] { $"--{s.Key}", s.Value }),
            "--Raft:Hocon", "raft-actors.stream-defaults { election-timeout-min = 3s, election-timeout-max = 4s }",
            "--Raft:DataPath", VolumeOf(node),
            "--Raft:NodeId", node.ToString(CultureInfo.InvariantCulture),
        ]);
    }

    private static async Task RunAsync(string[] arguments, Dictionary<string, string> settings)
    {
        ProcessStartInfo info = new("dotnet", [Path.Combine(AppContext.BaseDirectory, "RaftActors.Node.dll"), .. arguments])
        {
            RedirectStandardOutput = true,
            WorkingDirectory = Example,
        };
        foreach ((string key, string value) in settings)
        {
            info.Environment[key.Replace(":", "__", StringComparison.Ordinal)] = value;
        }

        using Process process = Process.Start(info)!;
        string output = await process.StandardOutput.ReadToEndAsync();
        await process.WaitForExitAsync();
        Assert.True(process.ExitCode == 0, $"raftactors {string.Join(' ', arguments)} ended with {process.ExitCode}: {output}");
    }

    private string VolumeOf(int node) => Path.Combine(_data.Path, $"{node}");

    [GeneratedRegex(@"kubectl exec counter-1 -- raftactors/raftactors (members .*)")]
    private static partial Regex Commands();

    [GeneratedRegex(@"counter-(\d)\.counter-nodes:4001")]
    private static partial Regex PodAddress();
}
