using Microsoft.Win32.SafeHandles;
using RaftActors.Determinism.Substitutes;
using RaftActors.Journal;
using RaftActors.LifeCycle.Tests.Model;
using RaftActors.TestKit.Local;

namespace RaftActors.LifeCycle.Tests.Driver;

/// <summary>Damage to a node's files.</summary>
internal sealed class DiskDamage(Cluster cluster, Tool tool, NodeChanges nodes, Deployments deployments, Outbox outbox)
{
    private static readonly string[] StrayFiles = ["notes.txt", "copy.snap", "copy-1.snap", "1-copy.snap"];

    /// <summary>
    /// A node finds its stores missing, overwritten, outdated, or exchanged between its streams. The operator does nothing about it.
    /// </summary>
    public async Task LoseStoresAsync(int pick)
    {
        await nodes.GrowAndSettleAsync(3);
        ServiceNode node = cluster.Nodes[pick / 4 % cluster.Nodes.Count];
        Dictionary<string, FolderImage> earlier = [];
        await node.RestartAsync(kill: true, whileDown: () => earlier = node.Disk.StateFolders.ToDictionary(NameOf, ImageOf));
        await EventLoop.DelayAsync(10);
        await node.RestartAsync(kill: true, whileDown: () =>
        {
            string[] folders = [.. node.Disk.StateFolders.Order(StringComparer.Ordinal)];
            FolderImage[] now = [.. folders.Select(ImageOf)];
            bool hasStores = cluster.IsOnDisk || cluster.Plan.App.HasBank;
            ViolationException.ThrowUnless(now.Any(image => image.Files.Count > 0) == hasStores, "no store", () => $"{node}");
            foreach ((int i, string folder) in folders.Index())
            {
                FolderImage image = (pick % 4) switch
                {
                    0 => new([]),
                    1 => new(now[i].Files.SetItems(now[i].Files.Keys.Select(name => KeyValuePair.Create(name, Noise())))),
                    2 => earlier.GetValueOrDefault(NameOf(folder), now[i]),
                    _ => now[(i + 1) % now.Length],
                };
                image.WriteTo(Path.Combine(folder, "store"));
            }
        });
        await Chores.TruncateAsync(node);

        static string NameOf(string folder) => Path.GetFileName(folder);

        static FolderImage ImageOf(string folder) => FolderImage.Of(Path.Combine(folder, "store"));

        byte[] Noise() => cluster.Random.GetItems<byte>([0, 1, 13, 255], 8192);
    }

    /// <summary>
    /// A node's snapshot files are damaged, cut, exchanged or missing. It finds that at its start, or from 60 on when it leads and a
    /// follower needs a snapshot. The operator does nothing about it.
    /// </summary>
    public async Task DamageSnapshotsAsync(int pick)
    {
        if (deployments.MayDeferSnapshots)
        {
            // No member could send a new one.
            return;
        }

        await nodes.GrowAndSettleAsync(3);
        ServiceNode node = cluster.Nodes[pick % cluster.Nodes.Count], behind = cluster.Nodes[(pick + 1) % cluster.Nodes.Count];
        if (pick < 60)
        {
            await EventLoop.DelayAsync(3);
            await OnStreamsAsync(stream => stream.TakeSnapshotAsync());
            await outbox.OnDamagedSnapshotsAsync(node);
            await node.RestartAsync(kill: true, whileDown: () => DamageSnapshots(node));
            await Chores.TruncateAsync(node);
            return;
        }

        await behind.StopAsync(kill: true);
        await Chores.MoveLeadersAsync(cluster, node);
        await EventLoop.DelayAsync(2);
        await OnStreamsAsync(Chores.CompactAsync);
        await outbox.OnDamagedSnapshotsAsync(node);
        DamageSnapshots(node);
        await behind.StartAsync();

        Task OnStreamsAsync(Func<RaftStream, Task> act) => Cluster.TryAsync(() => Chores.OnStreamsAsync(node, node.Streams.Streams, act));
    }

    /// <summary>A node's log has a wrong bit, or a cut, missing or overwritten segment. It must not serve, and is replaced.</summary>
    public async Task DamageLogAsync(int pick)
    {
        await nodes.GrowAndSettleAsync(3);
        ServiceNode node = cluster.Nodes[pick % cluster.Nodes.Count];
        await node.StopAsync(kill: true);
        DamageLog(FolderOfLog());
        await node.TryStartAsync();
        await EventLoop.DelayAsync(2);
        await Cluster.TryAsync(async () =>
            ViolationException.ThrowUnless(!(await node.StatusAsync()).Any(s => s.IsReady), "a damaged log is served", node.ToString));
        await node.StopAsync(kill: true);

        ViolationException.ThrowUnless(!await SucceedsAsync("verify"), "damage is not found", node.ToString);
        string[] files = Directory.GetFileSystemEntries(FolderOfLog());
        bool isRight = await SucceedsAsync("repair", "--accept-loss")
            ? await SucceedsAsync("verify")
            : files.SequenceEqual(Directory.GetFileSystemEntries(FolderOfLog()));
        ViolationException.ThrowUnless(isRight, "a repair's result is wrong", node.ToString);
        await nodes.ReplaceDiskAsync(node);

        string FolderOfLog() => Path.Combine(node.Disk.Drive!.Folder, "log");

        async Task<bool> SucceedsAsync(string verb, params string[] options) =>
            await tool.RunOnFilesAsync(["journal", verb, FolderOfLog(), .. options]) == 0;
    }

    /// <summary>The damage is on the disk, and not a write that waits for its sync.</summary>
    private static void Change(string file, Func<byte[], byte[]> change)
    {
        File.WriteAllBytes(file, change(File.ReadAllBytes(file)));
        using SafeFileHandle handle = File.OpenHandle(file, FileMode.Open, FileAccess.Write, FileShare.ReadWrite | FileShare.Delete);
        Files.TrySync(handle, metadata: true);
    }

    private static byte[] Flip(byte[] bytes, long at)
    {
        bytes[at] ^= 4;
        return bytes;
    }

    private void DamageLog(string folder)
    {
        List<JournalRecord> records = [];
        JournalTool.Dump(folder, records.Add);
        string[] segments = [.. records.Select(record => Path.Combine(folder, record.File)).Distinct()];
        int kind = cluster.Random.Next(segments.Length >= 3 ? 6 : 3);
        cluster.Trace.Note($"  the log of {segments.Length} segments gets damage of kind {kind}");
        Action damage = kind switch
        {
            0 or 1 => () => Change(segments[0], bytes => Flip(bytes, (kind * records[0].Offset) + cluster.Random.Next(16))),
            2 => () => Change(segments[0], bytes => bytes[..^4096]),
            3 => () => File.Delete(segments[^2]),
            4 => () => Change(segments[^2], _ => File.ReadAllBytes(segments[0])),
            _ => () => Change(segments[^2], bytes => Flip(bytes, records[0].Offset + cluster.Random.Next(16))),
        };
        damage();
    }

    private void DamageSnapshots(ServiceNode node)
    {
        node.Disk.Snapshots.Clear();
        string? folder = node.Disk.Drive is { } drive ? Path.Combine(drive.Folder, "snapshots") : null;
        string[] files = Directory.Exists(folder) ? Directory.GetFiles(folder, "*.snap", SearchOption.AllDirectories) : [];

        // No other node has a copy of the local wallet.
        files = [.. files.Where(file => new FileInfo(file).Length > 0 && !file.Contains("local_", StringComparison.Ordinal))];
        foreach (string file in files.Where(_ => cluster.Random.Next(4) > 0))
        {
            cluster.Trace.Note($"  {file} is damaged");
            Change(file, bytes => cluster.Random.Next(5) switch
            {
                0 => bytes[..cluster.OneOf(bytes.Length - 1, 20, 50)],
                1 => File.ReadAllBytes(cluster.OneOf(files)),
                2 => Flip(bytes, cluster.Random.Next(64)),
                _ => Flip(bytes, cluster.Random.Next(bytes.Length)),
            });
            File.WriteAllText(Path.Combine(Path.GetDirectoryName(file)!, cluster.OneOf(StrayFiles)), "left by an operator");
        }
    }
}
