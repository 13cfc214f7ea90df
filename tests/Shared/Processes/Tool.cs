namespace RaftActors.Tests.Shared.Processes;

/// <summary>The <c>raftactors</c> program, for test projects that reference it.</summary>
internal static class Tool
{
    public static string Assembly { get; } = Path.Combine(AppContext.BaseDirectory, "RaftActors.Node.dll");

    public static TestProgram Program(params string[] arguments) => TestProgram.Dotnet(Assembly, arguments);

    public static TestProcess Start(params string[] arguments) => Program(arguments).Start();

    /// <summary>Starts <c>raftactors node</c> as a process of this group.</summary>
    public static TestProcess StartNode(this ProcessGroup nodes, int node, string config) =>
        nodes.Start(node, Program("node", "--config", config));

    public static Task<ProcessResult> RunAsync(params string[] arguments) => Program(arguments).RunAsync();

    /// <summary>Repeats a command that does no harm twice until it succeeds, as an operator does during an election.</summary>
    public static Task<ProcessResult> RetryAsync(params string[] arguments) =>
        Poll.UntilAsync(() => RunAsync(arguments), result => result.Code == 0, what: $"raftactors {string.Join(' ', arguments)}");
}
