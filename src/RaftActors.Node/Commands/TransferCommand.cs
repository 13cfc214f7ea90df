using System.CommandLine;
using RaftActors.Internal.Operations.Nodes;
using RaftActors.Protocol;

namespace RaftActors.Node.Commands;

/// <summary><c>raftactors transfer</c>: another leader, without a gap.</summary>
internal static class TransferCommand
{
    public static Command Create()
    {
        Option<uint> to = new("--to") { Description = "The voter that should lead; 0 for the most up-to-date one." };
        return new OperatorOptions(10).On(
            new Command("transfer", "Transfer the leadership of a stream. If the target does not take over in time, the leader continues.") { to },
            parsed => async (stream, timeout, cancel) =>
                OperatorAnswerJson.Write(
                    await stream.TransferLeadershipAsync(new NodeId(parsed.GetValue(to)), timeout, cancel).ConfigureAwait(false)));
    }
}
