using System.CommandLine;

namespace RaftActors.Node.Commands;

/// <summary><c>raftactors rebuild</c>: replaces the state of one member with the leader's.</summary>
internal static class RebuildCommand
{
    public static Command Create() =>
        new OperatorOptions(600, "The node whose state is replaced, host:port.").On(
            new Command("rebuild", "Replace the state of a diverged member with the leader's. The node's log shows the progress."),
            _ => static async (stream, timeout, cancel) => (await stream.RebuildAsync(timeout, cancel).ConfigureAwait(false)).ToJson());
}
