using System.CommandLine;
using RaftActors.Internal.Operations.Nodes;

namespace RaftActors.Node.Commands;

/// <summary><c>raftactors readonly</c>: a node refuses writes while it leads.</summary>
internal static class ReadOnlyCommand
{
    public static Command Create() => new("readonly", "Let a node refuse writes while it leads. Reads, replication and membership changes continue. Ends with 'off' or with the node's process.")
    {
        Mode("on", "Refuse writes.", static (stream, cancel) => stream.EnterReadOnlyModeAsync(cancel)),
        Mode("off", "Accept writes again.", static (stream, cancel) => stream.LeaveReadOnlyModeAsync(cancel)),
    };

    private static Command Mode(string name, string description, Func<IStreamOperator, CancellationToken, Task> set) =>
        new OperatorOptions(10, "The node that this is for, host:port. The request is not relayed to the leader.").On(
            new Command(name, description),
            _ => async (stream, _, cancel) =>
            {
                await set(stream, cancel).ConfigureAwait(false);
                return OperatorAnswerJson.Done;
            });
}
