using System.CommandLine;

namespace RaftActors.Node.Commands;

/// <summary><c>raftactors finalize</c>: ends the time in which a deployment can be rolled back.</summary>
internal static class FinalizeCommand
{
    public static Command Create()
    {
        Option<double> timeout = OptionRules.Timeout("Seconds to wait for nodes that are silent or catching up.", 30);
        Command command = new("finalize", "Finalize the deployed build on the whole cluster. After that, it cannot be rolled back.");
        return new TargetOptions("Any node of the cluster, host:port.", timeout).On(command, static async (_, node, token) =>
        {
            RepairAnswer answer = await node.Admin.FinalizeDeploymentAsync(node.Address, node.System, node.Timeout, token)
                .ConfigureAwait(false);
            return await AskingSystem.PrintAsync(answer.ToJson()).ConfigureAwait(false);
        });
    }
}
