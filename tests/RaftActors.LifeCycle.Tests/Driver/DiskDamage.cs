using RaftActors.Journal;
using RaftActors.LifeCycle.Tests.Model;
using RaftActors.TestKit.Local;

namespace RaftActors.LifeCycle.Tests.Driver;

/// <summary>Damage to a node's files.</summary>
internal sealed class DiskDamage(Cluster cluster, Tool tool, NodeChanges nodes, Deployments deployments, Outbox outbox)
{
    private static readonly string[] StrayFiles = ["notes.txt", "copy.snap", "copy-1.snap", "1-copy.snap"];

    private enum LogDamage
    {
        Header,
        EarlyRecord,
        RecordInLastSegment,
        CutSegment,
        MissingSegment,
        OverwrittenSegment,
    }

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
    /// A node's snapshot files are damaged, cut, exchanged or missing. From 60 on, it first finds that when it leads and a follower needs
    /// a snapshot. Then it finds the same at its start. The operator does nothing about it.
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
        if (pick >= 60)
        {
            await behind.StopAsync(kill: true);
            await Chores.MoveLeadersAsync(cluster, node);
            await EventLoop.DelayAsync(2);
            await OnStreamsAsync(Chores.CompactAsync);
            await outbox.OnDamagedSnapshotsAsync(node);
            DamageSnapshots(node);
            await behind.StartAsync();
            await nodes.GrowAndSettleAsync(3);
        }

        await EventLoop.DelayAsync(3);
        await OnStreamsAsync(stream => stream.TakeSnapshotAsync());
        await outbox.OnDamagedSnapshotsAsync(node);
        await node.RestartAsync(kill: true, whileDown: () => DamageSnapshots(node));
        await Chores.TruncateAsync(node);

        Task OnStreamsAsync(Func<RaftStream, Task> act) => Cluster.TryAsync(() => Chores.OnStreamsAsync(node, node.Streams.Streams, act));
    }

    /// <summary>A node's log gets several kinds of damage, one at a time. It must not serve with any of them, and is replaced.</summary>
    public async Task DamageLogAsync(int pick)
    {
        await nodes.GrowAndSettleAsync(3);
        ServiceNode node = cluster.Nodes[pick % cluster.Nodes.Count];
        await node.StopAsync(kill: true);
        Drive intact = node.Disk.Drive!;
        foreach (LogDamage damage in cluster.Shuffled(Enum.GetValues<LogDamage>()).Take(4))
        {
            node.Disk.Drive = intact.CopyTo(cluster.NewFile("data"), losesPower: false);
            DamageLog(FolderOfLog(node), damage);
            await ExpectRefusalAsync(node);
        }

        await nodes.ReplaceDiskAsync(node);
    }

    private async Task ExpectRefusalAsync(ServiceNode node)
    {
        await node.TryStartAsync();
        await EventLoop.DelayAsync(2);
        await Cluster.TryAsync(async () =>
            ViolationException.ThrowUnless(!(await node.StatusAsync()).Any(s => s.IsReady), "a damaged log is served", node.ToString));
        await node.StopAsync(kill: true);

        ViolationException.ThrowUnless(!await SucceedsAsync("verify"), "damage is not found", node.ToString);
        string[] files = Directory.GetFileSystemEntries(FolderOfLog(node));
        bool isRight = await SucceedsAsync("repair", "--accept-loss")
            ? await SucceedsAsync("verify")
            : files.SequenceEqual(Directory.GetFileSystemEntries(FolderOfLog(node)));
        ViolationException.ThrowUnless(isRight, "a repair's result is wrong", node.ToString);

        async Task<bool> SucceedsAsync(string verb, params string[] options) =>
            await tool.RunOnFilesAsync(["journal", verb, FolderOfLog(node), .. options]) == 0;
    }

    private static string FolderOfLog(ServiceNode node) => Path.Combine(node.Disk.Drive!.Folder, "log");

    private static void Change(string file, Func<byte[], byte[]> change) => Drive.Damage(file, change(File.ReadAllBytes(file)));

    private static byte[] Flip(byte[] bytes, long at)
    {
        bytes[at] ^= 4;
        return bytes;
    }

    private void DamageLog(string folder, LogDamage damage)
    {
        List<JournalRecord> records = [];
        JournalTool.Dump(folder, records.Add);
        JournalRecord[][] segments = [.. records.GroupBy(record => record.File).Select(segment => segment.ToArray())];

        // Damage within the last write cannot be told from a write that was torn.
        DateTime[] times = [.. segments[^1].Select(record => record.Timestamp).Where(time => time > DateTime.UnixEpoch)];
        bool hasEarlierWrite = times is [var oldest, .., var newest] && newest - oldest > TimeSpan.FromSeconds(0.5);
        JournalRecord first = segments[0][0];
        JournalRecord middle = segments[Math.Max(0, segments.Length - 2)][0];
        cluster.Trace.Note($"  the log of {segments.Length} segments gets damage: {damage}");
        Action act = damage switch
        {
            LogDamage.Header => () => Change(PathOf(first), bytes => Flip(bytes, cluster.Random.Next(16))),
            LogDamage.CutSegment => () => Change(PathOf(first), bytes => bytes[..^4096]),
            LogDamage.MissingSegment when middle != first => () => File.Delete(PathOf(middle)),
            LogDamage.OverwrittenSegment when middle != first => () => Change(PathOf(middle), _ => File.ReadAllBytes(PathOf(first))),
            LogDamage.RecordInLastSegment when hasEarlierWrite => () => FlipIn(segments[^1][0]),
            _ => () => FlipIn(cluster.OneOf(first, middle)),
        };
        act();

        string PathOf(JournalRecord record) => Path.Combine(folder, record.File);

        void FlipIn(JournalRecord record) => Change(PathOf(record), bytes => Flip(bytes, record.Offset + cluster.Random.Next(16)));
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
                0 => bytes[..Math.Min(cluster.OneOf(bytes.Length - 1, 20, 50), bytes.Length - 1)],
                1 => File.ReadAllBytes(cluster.OneOf(files)),
                2 => Flip(bytes, cluster.Random.Next(64) % bytes.Length),
                _ => Flip(bytes, cluster.Random.Next(bytes.Length)),
            });
            File.WriteAllText(Path.Combine(Path.GetDirectoryName(file)!, cluster.OneOf(StrayFiles)), "left by an operator");
        }
    }
}
