using System.Globalization;
using System.Text.RegularExpressions;
using RaftActors.Tests.Shared;
using RaftActors.Tests.Shared.Processes;
using Xunit.Abstractions;
using YamlDotNet.RepresentationModel;

namespace RaftActors.Hosting.Tests.Kubernetes;

/// <summary>
/// The manifest beside WebCounter, without a cluster to run it: processes with the settings that it gives its containers, asked where its
/// probes ask, and repaired with the commands that the README names.
/// </summary>
public sealed partial class KubernetesSpec(ITestOutputHelper output)
{
    private static readonly string Example = Path.Combine(Repository.Root, "examples", "StateMachines", "WebCounter");

    private readonly Manifest _manifest = new(Path.Combine(Example, "kubernetes.yaml"));

    [Fact]
    public void Members_must_know_each_other_by_the_names_of_their_pods() =>
        Assert.Equal(_manifest.Pods.Select(p => $"{p}:4001"), Enumerable.Range(1, 3).Select(n => _manifest.Settings[$"Raft:Nodes:{n}"]));

    [Fact]
    public void Members_must_start_together() =>
        Assert.Equal("Parallel", $"{_manifest.Of("StatefulSet", "spec", "podManagementPolicy")}");

    [Fact]
    public void The_host_record_must_have_a_volume_that_is_not_the_data_s()
    {
        YamlNode mount = ((YamlSequenceNode)_manifest.OfContainer("volumeMounts")).Single(m => $"{m["name"]}" == "host");

        Assert.Equal($"raft-actors.host-directory = {TestHocon.Quote($"{mount["mountPath"]}")}", _manifest.Settings["Raft:Hocon"]);
    }

    [Fact]
    public void Members_must_get_the_secret_that_the_README_creates()
    {
        YamlNode variable = ((YamlSequenceNode)_manifest.OfContainer("env")).Single(e => $"{e["name"]}" == "Raft__Secret");
        YamlNode source = variable["valueFrom"]["secretKeyRef"];

        Assert.Contains(
            $"kubectl create secret generic {source["name"]} --from-file={source["key"]}=<(raftactors secret)",
            File.ReadAllText(Path.Combine(Example, "README.md")),
            StringComparison.Ordinal);
    }

    [Fact]
    public void Backups_must_go_to_a_shared_claim_that_is_not_part_of_the_set()
    {
        YamlNode mount = ((YamlSequenceNode)_manifest.OfContainer("volumeMounts"))
            .Single(m => $"{m["mountPath"]}" == _manifest.Settings["Raft:BackupPath"]);
        YamlNode volume = ((YamlSequenceNode)_manifest.Of("StatefulSet", "spec", "template", "spec", "volumes"))
            .Single(v => v["name"].Equals(mount["name"]));

        Assert.Equal($"{_manifest.Of("PersistentVolumeClaim", "metadata", "name")}", $"{volume["persistentVolumeClaim"]["claimName"]}");
        Assert.Equal("ReadWriteMany", $"{_manifest.Of("PersistentVolumeClaim", "spec", "accessModes")[0]}");
    }

    [Fact]
    public void Only_evictions_within_the_budget_must_stop_members()
    {
        YamlMappingNode budget = (YamlMappingNode)_manifest.Of("PodDisruptionBudget", "spec");

        Assert.Equal("OnDelete", $"{_manifest.Of("StatefulSet", "spec", "updateStrategy", "type")}");
        Assert.Equal("null", $"{_manifest.Of("StatefulSet", "spec", "updateStrategy", "rollingUpdate")}");
        Assert.Equal(["maxUnavailable", "selector"], budget.Children.Keys.Select(key => $"{key}"));
        Assert.Equal("1", $"{budget["maxUnavailable"]}");
        Assert.Equal($"{_manifest.Of("StatefulSet", "spec", "template", "metadata", "labels")}", $"{budget["selector"]["matchLabels"]}");
    }

    [Fact]
    public void Member_that_stops_must_have_time_to_leave_the_service_and_to_finish()
    {
        int pause = int.Parse($"{_manifest.OfContainer("lifecycle", "preStop", "sleep", "seconds")}", CultureInfo.InvariantCulture);
        YamlNode grace = _manifest.Of("StatefulSet", "spec", "template", "spec", "terminationGracePeriodSeconds");
        double stopping = new Microsoft.Extensions.Hosting.HostOptions().ShutdownTimeout.TotalSeconds;

        Assert.InRange(pause, 1, int.Parse($"{grace}", CultureInfo.InvariantCulture) - stopping);
    }

    [Fact]
    [Trait("Tier", "Extended")]
    public async Task Member_that_lost_its_volume_must_come_back_by_itself_and_with_the_commands_of_the_README()
    {
        using WebProcesses servers = new(output) { Host = "localhost" };
        Dictionary<string, string> settings = _manifest.Settings.Where(s => !s.Key.StartsWith("Raft:Nodes:", StringComparison.Ordinal))
            .ToDictionary();
        settings["Raft:BackupPath"] = servers.Folder.File("backups");

        // With its line break, as kubectl stores it.
        settings["Raft:Secret"] = (await Tool.RunAsync("secret")).MustBe(0).Output;
        int[] pods = [1, 2, 3];
        Array.ForEach(pods, Start);
        await Task.WhenAll(pods.Select(pod => ProbeAsync(pod, "readinessProbe")));
        Assert.Equal(5, await servers.AddOnceAsync(1, 5));

        await servers.KillAsync(2);
        Directory.Delete(servers.DataOf(2), recursive: true);
        Start(2);
        await ProbeAsync(2, "livenessProbe");
        await ProbeAsync(2, "readinessProbe");
        Assert.Equal(5, await servers.TotalAsync(2));

        MatchCollection commands = Commands().Matches(await File.ReadAllTextAsync(Path.Combine(Example, "README.md")));
        Assert.Equal(2, commands.Count);
        foreach (Match command in commands)
        {
            string arguments = PodAddress().Replace(command.Groups[1].Value, pod => servers.AddressOf(pod.Groups[1].Value[0] - '0'));
            TestProgram tool = settings.Aggregate(
                Tool.Program(arguments.Split(' ')).In(Example),
                (program, setting) => program.With(setting.Key.Replace(":", "__", StringComparison.Ordinal), setting.Value));
            (await tool.RunAsync()).MustBe(0);
        }

        await ProbeAsync(2, "readinessProbe");
        Assert.Equal(5, await servers.TotalAsync(2));

        Task ProbeAsync(int node, string probe) => servers.GetAsync(node, $"/{_manifest.PathOf(probe)}");

        void Start(int node) => servers.Start(node, servers.Application(node, "WebCounter.dll",
        [
            .. settings.SelectMany(s => new[] { $"--{s.Key}", s.Value }),
            "--Raft:Hocon", "raft-actors.stream-defaults { election-timeout-min = 3s, election-timeout-max = 4s }",
            .. servers.RaftArguments(node, pods),
        ]));
    }

    [GeneratedRegex(@"kubectl exec counter-1 -- raftactors/raftactors (members .*)")]
    private static partial Regex Commands();

    [GeneratedRegex(@"counter-(\d)\.counter-nodes:4001")]
    private static partial Regex PodAddress();
}
