using RaftActors.Tests.Shared.Processes;
using Xunit.Abstractions;

namespace RaftActors.Hosting.Tests.Database;

/// <summary>Processes of examples/EfCore/Accounts. As on three machines, each has a home folder and a content root of its own.</summary>
internal sealed class AccountsNodes(ITestOutputHelper output) : WebProcesses(output)
{
    public const string Waiting = "The application is waiting for the database accounts";

    public static readonly int[] All = [1, 2, 3];

    public string HomeOf(int node) => Directory.CreateDirectory(Folder.File($"home{node}")).FullName;

    public TestProgram Program(int node, params string[] options) =>
        Application(node, "Accounts.dll", [.. RaftArguments(node, All), "--Raft:WaitForAllFounders=true", .. options])
            .With("HOME", HomeOf(node));

    public TestProcess Start(int node) => Start(node, Program(node));

    /// <summary>Runs a command of <c>raftactors</c> on the database, and returns its output.</summary>
    public async Task<string> OperateAsync(string command, params string[] arguments) =>
        (await Tool.RetryAsync([command, "--node", AddressOf(1), "--stream", "accounts", .. arguments])).Output;
}
