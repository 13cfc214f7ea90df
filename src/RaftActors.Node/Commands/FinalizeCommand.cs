using System.CommandLine;

namespace RaftActors.Node.Commands;

/// <summary><c>raftactors finalize</c>: ends the time in which a deployment can be rolled back.</summary>
internal static class FinalizeCommand
{
    public static Command Create()
    {
        Option<string> node = new("--node") { Description = "Any node of the cluster, host:port.", Required = true };
        Option<string?> config = OptionRules.TlsConfig();
        Option<string> system = OptionRules.SystemName();
        Option<double> timeout = OptionRules.Timeout("Seconds to wait for nodes that are silent or catching up.", 30);
        OptionRules.MustBeAddresses(node);
        Command command = new("finalize", "Finalize the deployed build on the whole cluster. After that, it cannot be rolled back.")
        {
            node, config, system, timeout,
        };
        command.SetAction(async (parsed, cancel) =>
        {
            string name = parsed.GetValue(system)!;
            return await AskingSystem.LoadAsync(parsed.GetValue(config), cancel).ConfigureAwait(false) is { } file
                ? await AskingSystem.AskAsync(file, AskAsync, cancel).ConfigureAwait(false)
                : ExitCode.Configuration;

            async Task<int> AskAsync(RaftAdmin admin)
            {
                TimeSpan wait = TimeSpan.FromSeconds(parsed.GetValue(timeout));
                RepairAnswer answer = await admin.FinalizeDeploymentAsync(parsed.GetValue(node)!, name, wait, cancel).ConfigureAwait(false);
                return await AskingSystem.PrintAsync(answer.ToJson()).ConfigureAwait(false);
            }
        });
        return command;
    }
}
