using System.IO.Pipelines;
using System.Text;
using RaftActors.Internal.Client.Published;
using RaftActors.Internal.Operations.Backup;
using RaftActors.Internal.Operations.BackupFolder;
using RaftActors.Protocol;
using ZstdSharp;

namespace RaftActors.Bench.Backups;

/// <summary>
/// Writes what three nodes leave in a week if their stream is never idle: a file from the leader every three seconds, one from each
/// follower every minute, and a whole backup every day. It uses the product's encoders, without the syncs.
/// </summary>
internal sealed class WeekOfFiles(string folder, long end)
{
    public const long Day = 86_400_000;

    private const long Interval = 3_000;
    private const int EntriesPerFile = 10;
    private const int FilesPerSeries = 512;

    private static readonly StreamKey Key = new(7, 1, 0);
    private static readonly Term Term = new(1);

    private readonly Node[] _nodes = [.. Enumerable.Range(1, 3).Select(id => new Node(FolderLayout.NewNode(new NodeId((uint)id))))];

    private long Start => end - (7 * Day);

    /// <summary>Returns the number of log files.</summary>
    public async Task<int> WriteAsync()
    {
        Chain chain = new(0, 0, new Chain.WholeBackup(0, Start, 0, 0, null), 0);
        int files = 0;
        for (long time = Start + Interval; time <= end; time += Interval)
        {
            ProposedEntry[] entries = [.. Enumerable.Range(1, EntriesPerFile)
                .Select(n => new ProposedEntry(EntryKind.Normal, Encoding.UTF8.GetBytes($"order {chain.End + n} of {time % 997}")))];
            (StreamRow.Run run, byte[] bytes) = LogFile.Encode(
                [.. Enumerable.Range(1, EntriesPerFile).Select(n => new CommitMark(chain.End + n, time - Interval + (n * 250), 0))],
                [EntryBatch.Create(Term, new LogIndex(chain.End + 1), entries)]);
            chain = chain with { End = run.Last, Bytes = chain.Bytes + run.Size };
            chain = (time - Start) % Day == 0 && time < end ? await WriteWholeAsync(chain, time) : chain;
            foreach (Node node in _nodes.Take((time - Start) % 60_000 == 0 ? _nodes.Length : 1))
            {
                bool leads = node == _nodes[0];
                StreamRow row = new() { Key = Key, Chain = chain, Name = "orders", Term = Term.Value, Durable = chain.End };
                await WriteLogAsync(node, time, leads ? row with { Runs = [run] } : row with { Slack = 1000 }, leads ? bytes : []);
                files++;
            }
        }

        return files;
    }

    private async Task WriteLogAsync(Node node, long time, StreamRow row, byte[] runs)
    {
        LogHeader.Series? previous = null;
        if (node.Series is null or { Files: FilesPerSeries } || time - node.Began >= TimeSpan.FromHours(1).TotalMilliseconds)
        {
            if ((previous = node.Series) is not null)
            {
                string ended = Path.Combine(folder, node.Name, previous.Name);
                await File.WriteAllBytesAsync(SeriesSummary.PathIn(ended), SeriesSummary.Encode(ended));
            }

            node.Series = new(FolderLayout.NewSeries(++node.Counter, time), 0);
            node.Began = time;
            Directory.CreateDirectory(Path.Combine(folder, node.Name, node.Series.Name));
        }

        LogHeader header = new()
        {
            Number = node.Series.Files,
            Time = time,
            Started = Start,
            Retention = 7 * Day,
            Peers = [.. _nodes.Select(static peer => peer.Name)],
            Streams = [row with { Incarnation = ulong.MaxValue / 3 }],
            Previous = previous,
        };
        string path = Path.Combine(folder, node.Name, node.Series.Name, FolderLayout.LogFile(header.Number));
        await File.WriteAllBytesAsync(path, [.. LogFile.Encode(header), .. runs]);
        node.Series = node.Series with { Files = header.Number + 1 };
    }

    private async Task<Chain> WriteWholeAsync(Chain chain, long time)
    {
        byte[] state = new byte[1 << 20];
        string name = $"{_nodes[0].Name}/{FolderLayout.Wholes}/{FolderLayout.NewWhole(Key, chain.End, time)}";
        Directory.CreateDirectory(Path.GetDirectoryName(Path.Combine(folder, name))!);
        await using FileStream file = File.Create(Path.Combine(folder, name));
        await using CompressionStream packed = new(file);
        BackupWriter writer = new(PipeWriter.Create(packed), CancellationToken.None);
        await writer.BeginStreamAsync(new StreamBackup
        {
            Id = new StreamId(Key.Id),
            Name = "orders",
            Identity = new StreamIdentity(Key.Identity),
            LastIndex = new LogIndex(chain.End),
            SnapshotIndex = new LogIndex(chain.End),
            Term = Term,
            SnapshotTerm = Term,
            SnapshotBytes = state.Length,
            Bytes = state.Length,
            TakenAt = DateTimeOffset.FromUnixTimeMilliseconds(time),
        });
        await writer.WriteSnapshotAsync(state);
        await writer.EndAsync();
        return chain with { Whole = new Chain.WholeBackup(chain.End, time, 0, state.Length, name), Bytes = 0 };
    }

    private sealed class Node(string name)
    {
        public string Name => name;

        public LogHeader.Series? Series { get; set; }

        public int Counter { get; set; }

        public long Began { get; set; }
    }
}
