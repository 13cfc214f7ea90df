using System.Collections.Immutable;
using System.Text.Json;
using RaftActors.Protocol;
using RaftActors.TestKit.Local;

namespace RaftActors.TestKit.Tests.Stores;

/// <summary>
/// The least that an engine may promise, for a list of numbers. What is committed and not synced is in a file of its own, which a power
/// cut deletes. An import is neither atomic nor durable.
/// </summary>
internal sealed class ListStore : IStateStore
{
    public const string Unsynced = "unsynced";

    /// <summary>This file says that a sync has failed: the store looks intact, but some of it may never reach the disk.</summary>
    public const string Doubtful = "doubtful";

    private const string Synced = "synced";

    private readonly string _folder;
    private readonly StoreDisk _disk;
    private Content _committed = new([], ImmutableSortedDictionary.Create<string, byte[]>(StringComparer.Ordinal));
    private Content _content;
    private Content? _beforeCommand;

    public ListStore(string folder, StoreDisk disk)
    {
        (_folder, _disk) = (folder, disk);
        if (new[] { Unsynced, Synced }.Select(PathOf).FirstOrDefault(File.Exists) is { } file)
        {
            _committed = Decode(File.ReadAllBytes(file));
        }
        else
        {
            Write("create the store", Synced);
        }

        _content = _committed;
    }

    public ImmutableList<long> Numbers => _content.Numbers;

    public ulong Digest => Numbers.Aggregate(0UL, (digest, number) => (digest * 1_000_003) + (ulong)number);

    public Exception? Failure { get; private set; }

    public void Add(long number)
    {
        Assert.NotNull(_beforeCommand);
        Step("write in a command", changesFiles: false);
        _content = _content with { Numbers = Numbers.Add(number) };
    }

    public void BeginBatch() => Step("begin a batch", changesFiles: false);

    public void BeginCommand(EntryId id, DateTimeOffset now) => _beforeCommand = _content;

    public void EndCommand(bool keepChanges) => (_content, _beforeCommand) = (keepChanges ? _content : _beforeCommand!, null);

    public void CommitBatch()
    {
        _committed = _content;
        Write("commit", Unsynced);
    }

    public Task SyncAsync()
    {
        if (_disk.FailsSync())
        {
            File.WriteAllBytes(PathOf(Doubtful), []);
            throw new IOException("Input/output error", 5);
        }

        Write("sync the store", Synced);
        File.Delete(PathOf(Unsynced));
        _disk.Step("end the sync", changesFiles: true);
        return _disk.Finish();
    }

    public byte[]? Get(ReadOnlySpan<byte> key) => _content.Records.GetValueOrDefault(Convert.ToHexString(key));

    public void Put(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value)
    {
        Step($"write a record of kind {key[0]}", changesFiles: false);
        _content = _content with { Records = _content.Records.SetItem(Convert.ToHexString(key), value.ToArray()) };
    }

    public void Delete(ReadOnlySpan<byte> key) => _content = _content with { Records = _content.Records.Remove(Convert.ToHexString(key)) };

    public IReadOnlyList<KeyValuePair<byte[], byte[]>> Scan(ReadOnlySpan<byte> from, ReadOnlySpan<byte> before, int limit)
    {
        (string low, string high) = (Convert.ToHexString(from), Convert.ToHexString(before));
        return
        [
            .. _content.Records.Where(r => string.CompareOrdinal(r.Key, low) >= 0 && string.CompareOrdinal(r.Key, high) < 0)
                .Take(limit).Select(r => KeyValuePair.Create(Convert.FromHexString(r.Key), r.Value)),
        ];
    }

    public async Task ExportAsync(Stream destination, CancellationToken cancellationToken)
    {
        byte[] bytes = JsonSerializer.SerializeToUtf8Bytes(_committed);
        Step("export", changesFiles: true);
        await _disk.Finish();
        await destination.WriteAsync(bytes, cancellationToken);
    }

    public async Task ImportAsync(Stream source, CancellationToken cancellationToken)
    {
        using MemoryStream bytes = new();
        await source.CopyToAsync(bytes, cancellationToken);
        Content all = Decode(bytes.ToArray());
        _committed = all with { Numbers = [] };
        Write("import the records", Unsynced);
        _content = _committed = all;
        Write("import the data", Unsynced);
        _disk.Imports++;
        await _disk.Finish();
    }

    public void Dispose() => _disk.LastClosed = FolderImage.Of(_folder);

    private static Content Decode(byte[] bytes)
    {
        Content content = JsonSerializer.Deserialize<Content>(bytes)!;
        return content with { Records = content.Records.WithComparers(StringComparer.Ordinal) };
    }

    private string PathOf(string file) => Path.Combine(_folder, file);

    private void Step(string name, bool changesFiles)
    {
        _disk.Step(name, changesFiles);
        if (_disk.IsFull)
        {
            throw Failure ??= new IOException("No space left on device", StoreDisk.NoSpace);
        }
    }

    private void Write(string step, string file)
    {
        Step(step, changesFiles: true);

        // Some file systems write a file through to the disk when it was truncated.
        File.Delete(PathOf(file));
        File.WriteAllBytes(PathOf(file), JsonSerializer.SerializeToUtf8Bytes(_committed));
    }

    private sealed record Content(ImmutableList<long> Numbers, ImmutableSortedDictionary<string, byte[]> Records);
}
