using System.CommandLine;
using RaftActors.Internal.Operations.Nodes;

namespace RaftActors.Node.Commands;

/// <summary><c>raftactors snapshot</c>: a node saves its state now (braft: <c>braft_cli snapshot</c>).</summary>
internal static class SnapshotCommand
{
    public static Command Create() =>
        new OperatorOptions(60, "The node that takes it, host:port. The request is not relayed to the leader.").On(
            new Command("snapshot", "Let a node take a snapshot of a stream now, so that its log can be shortened."),
            _ => static async (stream, _, cancel) =>
                OperatorAnswerJson.Write(await stream.TakeSnapshotAsync(cancel).ConfigureAwait(false)));
}
