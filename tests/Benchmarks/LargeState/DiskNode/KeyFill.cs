using System.Text;
using RaftActors;
using RaftActors.Features.Commands;
using RaftActors.Features.Keys;
using RaftActors.Features.Tables;

namespace LargeState;

/// <summary>
/// Gives the stores of a stopped cluster the idempotency keys of a long run. The product's own table and engine write them, but without
/// consensus and grouped by their first letter, which takes minutes instead of an hour.
/// </summary>
internal sealed class KeyFill(IStateStore store) : IRecordStore
{
    private const int RecordsPerBatch = 20_000;
    private const int GuidLetters = 36;

    private readonly Dictionary<string, BinaryWriter> _names = [];
    private int _written;

    /// <summary>Spreads the keys evenly over the seconds before now. Each folder is a member's store, which has at least one key.</summary>
    public static async Task RunAsync(long count, long seconds, string[] folders)
    {
        using (IStateStore first = Open(folders[0]))
        {
            new KeyFill(first).Add(count, seconds * TimeSpan.TicksPerSecond / count);
            await first.SyncAsync();
        }

        foreach (string folder in folders[1..])
        {
            await CopyAsync(folders[0], folder);
        }
    }

    public byte[]? Get(ReadOnlySpan<byte> key) => store.Get(key);

    public void Put(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value)
    {
        if (key[0] != RecordKeys.KeysByName || key.Length <= GuidLetters)
        {
            Write(key, value);
            return;
        }

        string start = Encoding.Latin1.GetString(key[..^(GuidLetters - 1)]);
        BinaryWriter group = _names.GetValueOrDefault(start) ?? (_names[start] = new(new MemoryStream()));
        group.WriteBlock(key.ToArray());
        group.WriteBlock(value.ToArray());
    }

    public void Delete(ReadOnlySpan<byte> key) => store.Delete(key);

    public IReadOnlyList<KeyValuePair<byte[], byte[]>> Scan(ReadOnlySpan<byte> from, ReadOnlySpan<byte> before, int limit) =>
        store.Scan(from, before, limit);

    private static IStateStore Open(string folder) => ((IStateOnDisk)new OrderTable()).OpenStore(folder);

    /// <summary>The stores of members at the same index differ only in the record that says whose they are.</summary>
    private static async Task CopyAsync(string from, string to)
    {
        byte[] position;
        using (IStateStore own = Open(to))
        {
            position = own.Get([RecordKeys.Position])!;
        }

        Array.ForEach(Directory.GetFiles(to), File.Delete);
        Array.ForEach(Directory.GetFiles(from), file => File.Copy(file, Path.Combine(to, Path.GetFileName(file))));
        using IStateStore copy = Open(to);
        copy.BeginBatch();
        copy.Put([RecordKeys.Position], position);
        copy.CommitBatch();
        await copy.SyncAsync();
    }

    private void Add(long count, long ticksBetween)
    {
        IdempotencyTable table = new();
        table.Open(this, default);

        // Each key looks like one that the cluster has stored itself.
        KeyValuePair<byte[], byte[]> name = Scan([RecordKeys.KeysByName], [RecordKeys.KeysByName + 1], 1)[0];
        IdempotencyTable.Record sample = table.Find(Encoding.UTF8.GetString(name.Key.AsSpan(1)))!;

        // Those expire, because keys must be in the order of their times.
        long now = DateTime.UtcNow.Ticks;
        table.Admit(new CommandEnvelope(now, Flags: 0, EnvelopeKind.Idempotent, Number: 0, sample.Key, Command: default), now);
        store.BeginBatch();
        Span<byte> random = stackalloc byte[16];
        for (long left = count; left > 0; left--)
        {
            Random.Shared.NextBytes(random);
            table.Add(sample with { Time = now - (left * ticksBetween), Key = new Guid(random).ToString() });
            if (left % RecordsPerBatch == 0)
            {
                table.WriteDeferred();
            }
        }

        table.WriteDeferred();
        foreach (BinaryWriter group in _names.OrderBy(pair => pair.Key, StringComparer.Ordinal).Select(pair => pair.Value))
        {
            group.BaseStream.Position = 0;
            using BinaryReader records = new(group.BaseStream);
            while (records.BaseStream.Position < records.BaseStream.Length)
            {
                Write(records.ReadBlock(), records.ReadBlock());
            }
        }

        table.Flush();
        store.CommitBatch();
    }

    private void Write(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value)
    {
        store.Put(key, value);
        if (++_written % RecordsPerBatch == 0)
        {
            store.CommitBatch();
            store.BeginBatch();
        }
    }
}
