using System.Text.Json;
using RaftActors.Disk;
using RaftActors.Internal.Operations.BackupFolder;
using RaftActors.Internal.Operations.Continuous;

namespace RaftActors.Internal.Operations.Restoring;

/// <summary>
/// A node's note, in its backup folder or on its host, that it has done a <see cref="ConfiguredRestore"/>. It outlasts the node's disk, so
/// that a setting which has stayed does not fill an empty disk with that old moment. The methods block.
/// </summary>
/// <param name="Node">The node.</param>
/// <param name="Nodes">The restored cluster: the address of each node.</param>
internal sealed record RestoreReceipt(uint Node, Dictionary<uint, string> Nodes)
{
    /// <summary>The cluster is a rehearsal, whose receipts must not keep production from being restored to the same moment.</summary>
    public bool Rehearsal { get; init; }

    /// <summary>Why this node must not restore the moment; null if nothing is against it.</summary>
    public string? WhyNotAgain(string folder, long moment)
    {
        // Other clusters may share the folder.
        RestoreReceipt[] ofCluster =
        [
            .. FolderLayout.ReceiptsIn(folder, moment).Select(Read).Where(r => r.Rehearsal == Rehearsal && r.Nodes.Intersect(Nodes).Any()),
        ];
        return ofCluster.Any(receipt => receipt.Node == Node) ? $"it has been restored to that moment before, as {folder} says"
            : ofCluster.Any(receipt => !receipt.Nodes.ContainsKey(Node)) ? "the cluster has been restored without it"
            : null;
    }

    public void Write(string folder, long moment)
    {
        PartialFile.CreateFolder(folder);
        using PartialFile file = new(folder, null);
        file.Write(JsonSerializer.SerializeToUtf8Bytes(this, LogFile.Json));
        file.Publish(Path.Combine(folder, FolderLayout.NewReceipt(moment)));
    }

    private static RestoreReceipt Read(string path)
    {
        try
        {
            return JsonSerializer.Deserialize<RestoreReceipt>(HeldFiles.Retry(path, () => File.ReadAllText(path)), LogFile.Json)
                is { Nodes: not null } receipt ? receipt : throw new JsonException("it names no nodes");
        }
        catch (JsonException e)
        {
            throw LogFile.Unusable(path, e);
        }
    }
}
