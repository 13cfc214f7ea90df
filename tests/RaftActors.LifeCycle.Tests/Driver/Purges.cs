using System.Globalization;
using System.Text.RegularExpressions;
using RaftActors.LifeCycle.Tests.Application;
using static RaftActors.LifeCycle.Tests.Model.ViolationException;

namespace RaftActors.LifeCycle.Tests.Driver;

/// <summary>A purge under load. The checks after each step show that it has cost no write, and no reader a command.</summary>
internal sealed partial class Purges(Cluster cluster, Tool tool, Clients clients, Deployments deployments, Inspector inspector)
{
    // The numbers of the command that has written the secret, and of the one that has deleted it.
    private (long Written, long Deleted) _secret;

    /// <summary>Before the step: writes data, deletes it, and lets the readers pass it, unless they are away.</summary>
    public async Task DeleteSecretAsync()
    {
        _secret.Written = await clients.WriteAsync(IAppClient.Orders, CommandKind.Secret);
        _secret.Deleted = await clients.WriteAsync(IAppClient.Orders, CommandKind.MediumResult);
        await inspector.UseAsync();
        await EventLoop.DelayAsync(2);
    }

    public async Task PurgeAsync()
    {
        await clients.WriteAsync(IAppClient.Orders);
        StreamId[] written = [.. cluster.Model.TenantsWithCommands];
        string[] words = ["purge", "--node", await ChooseNodeAsync(), "--confirm", "purge deleted data"];
        Tool.Result result = await tool.RunAsync(words);
        for (int attempt = 1; tool.MayFail && attempt < 8 && Problems(result) is [_, ..]; attempt += cluster.Turmoil!.IsCompleted ? 1 : 0)
        {
            await EventLoop.DelayAsync(3);
            result = await tool.RunAsync(words);
        }

        ThrowUnless(Problems(result) is [], "a purge is incomplete", () => result.Output);

        // The outbox reads only between the steps.
        ThrowUnless(
            result.Output.Contains($"stream {IAppClient.Orders}: reader 'outbox' holds", StringComparison.Ordinal),
            "a purge hides a reader",
            () => result.Output);
        await Task.WhenAll(
            from node in cluster.Running from id in written select Cluster.TryAsync(() => VerifyLogAsync(node, id, result.Output)));
        if (!NamesPlaceOf(cluster.Bookings.Of(_secret.Deleted)!, result.Output))
        {
            string[] places = [.. cluster.Nodes.SelectMany(node => PlacesOf(_secret.Written, node))];
            ThrowUnless(places is [], "a purge leaves deleted data", () => $"{string.Join(", ", places)}: {result.Output}");
        }
    }

    [GeneratedRegex(@"stream \S+: reader '")]
    private static partial Regex NamedReader();

    [GeneratedRegex(@"reader '\w+' holds the commands after index (\d+)")]
    private static partial Regex HeldAfter();

    /// <summary>Whether the purge names a place that may have the command, such as the log of a reader that has not passed it.</summary>
    private static bool NamesPlaceOf(Booking deletion, string output) => output.Split('\n').Any(line =>
        line.StartsWith("  node ", StringComparison.Ordinal) && (HeldAfter().Match(line) is { Success: true } held
            ? line.Contains($"stream {IAppClient.Orders}:", StringComparison.Ordinal)
                && long.Parse(held.Groups[1].Value, CultureInfo.InvariantCulture) < deletion.Id.Index.Value
            : !line.Contains("stored results", StringComparison.Ordinal) && !line.Contains("backup", StringComparison.Ordinal)));

    private static IEnumerable<string> PlacesOf(long secret, ServiceNode node)
    {
        // Only a piece, because records and pages may split the whole.
        byte[] piece = Receipt.TextOf(secret, 2000)[1000..1032];
        IEnumerable<string> shelves =
            from shelf in node.Disk.Events.Concat(node.Disk.Snapshots)
            where shelf.Value.Values.Any(item => item.Bytes.AsSpan().IndexOf(piece) >= 0)
            select $"{shelf.Key} of {node}";
        string?[] folders = [node.Disk.Drive?.Folder, node.Disk.States];
        return shelves.Concat(folders.Where(Directory.Exists).SelectMany(folder => Drive.FilesWith(folder!, piece)));
    }

    /// <summary>A member has shortened its log, unless the purge has named its stream.</summary>
    private static async Task VerifyLogAsync(ServiceNode node, StreamId id, string output)
    {
        if (node.Streams.TryGetStream(id, out RaftStream? stream)
            && !output.Contains($"stream {stream.Definition.Name}:", StringComparison.Ordinal))
        {
            CommittedEntryAnswer first = await node.CallAsync(_ => stream.ReadCommittedAsync(new LogIndex(1)));
            ThrowUnless(first is not CommittedEntryFound, "a purge leaves the log", () => $"{stream.Definition.Name} on {node}: {output}");
        }
    }

    /// <summary>A purge trusts the configured addresses, so the node's settings are corrected if another node has moved.</summary>
    private async Task<string> ChooseNodeAsync()
    {
        ServiceNode node = cluster.OneOf([.. cluster.Nodes]);
        if (node.IsRunning && node.Streams.Settings.Nodes.Any(
            configured => cluster.Nodes.Exists(other => other.Id == configured.Key.Value && other.Address != configured.Value)))
        {
            await node.RestartAsync(kill: false);
            await EventLoop.DelayAsync(3);
        }

        return node.Address;
    }

    private string[] Problems(Tool.Result result) => result.ExitCode != 1 ? [$"exit code {result.ExitCode}"] :
    [
        .. result.Output.Split('\n').Where(line => line.StartsWith("raftactors:", StringComparison.Ordinal)
            || (line.StartsWith("  node ", StringComparison.Ordinal)
                && !NamedReader().IsMatch(line)
                && !line.Contains(", stored results: ", StringComparison.Ordinal)
                && !(deployments.MayDeferSnapshots && line.Contains("until the deployment is finalized", StringComparison.Ordinal))
                && !line.Contains(", the backup folder ", StringComparison.Ordinal)
                && !(cluster.History > 0 && line.Contains("backups of an earlier or another cluster", StringComparison.Ordinal))
                && !(cluster.Plan.Has(Procedure.LoseStores) && line.Contains("it was set aside", StringComparison.Ordinal))
                && !line.Contains("it is no member", StringComparison.Ordinal)
                && !line.Contains("their bytes are up to", StringComparison.Ordinal))),
    ];
}
