using RaftActors.Tests.Shared;
using RaftActors.Tests.Shared.Processes;
using RaftActors.Transport.Tests.Support;
using Xunit.Abstractions;

namespace RaftActors.FaultInjection.Tests.Starvation;

/// <summary>Three processes of WebShop with TLS. They have the thread pool of an ordinary application.</summary>
internal sealed class ShopNodes(ITestOutputHelper output) : WebProcesses(output)
{
    public static readonly int[] All = [1, 2, 3];

    /// <summary>Longer than the wait for a silent leader, connection or holder of the lock.</summary>
    public static readonly TimeSpan BeyondAllTimeouts = TimeSpan.FromSeconds(8);

    private const string Answer = "answer ";

    // The timeouts keep a leader through a pause. The small sizes fill the sockets, and make a leader read its log from the disk.
    private const string Hocon = """
        raft-actors.stream-defaults { election-timeout-min = 3s, election-timeout-max = 4s, in-memory-tail-bytes = 2MiB }
        akka.remote.dot-netty.tcp { send-buffer-size = 64000b, write-buffer-high-water-mark = 256000b }
        """;

    private static readonly string BuildOutput =
        Path.GetRelativePath(Path.Combine(Repository.Root, "tests", "RaftActors.FaultInjection.Tests"), AppContext.BaseDirectory);

    public void StartAll()
    {
        using TestAuthority authority = new("shop");
        File.WriteAllText(Folder.File("authority.pem"), authority.Pem);
        Array.ForEach(All, node => authority.IssueTo(Folder.File($"node{node}.pfx"), $"node{node}"));
        Array.ForEach(All, Start);
    }

    public void Start(int node) => Start(node, Application(
        node,
        Path.Combine(Repository.Root, "tests", "Benchmarks", "EntityFramework", "WebShop", BuildOutput, "WebShop.dll"),
        [
            .. RaftArguments(node, All),
            $"--Raft:Hocon={Hocon}",
            $"--Raft:Tls:Certificate={Folder.File($"node{node}.pfx")}",
            $"--Raft:Tls:Password={TestAuthority.Password}",
            $"--Raft:Tls:Authority={Folder.File("authority.pem")}",
            .. All.Select(member => $"--Raft:Tls:Members:{member}=node{member}"),
        ]));

    /// <summary>Runs a command of the node's terminal, and returns its answer.</summary>
    public async Task<string> AskAsync(int node, string command)
    {
        Note($"node {node}: {command}");
        string line = await this[node].AskAsync(command).WaitAsync(Poll.Limit);
        while (!line.StartsWith(Answer, StringComparison.Ordinal))
        {
            line = await this[node].ReadLineAsync().WaitAsync(Poll.Limit);
        }

        return line[Answer.Length..];
    }
}
