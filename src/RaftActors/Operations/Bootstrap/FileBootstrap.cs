using System.Buffers.Binary;
using System.Globalization;
using System.Security.Cryptography;
using System.Text;
using RaftActors.Disk;
using RaftActors.Features.Tables;
using RaftActors.Features.Versions;
using RaftActors.Internal.Members.FsmCaller.Stores;
using RaftActors.Internal.Members.Snapshots;
using RaftActors.Threads;

namespace RaftActors.Internal.Operations.Bootstrap;

/// <summary>The first snapshot of a state on disk, made of an existing file in a temporary store, which disposing deletes.</summary>
internal sealed class FileBootstrap(string memberFolder) : IDisposable
{
    private readonly StoreFolder _member = new(memberFolder);

    // Innermost first. A file that is refused leaves none of them behind.
    private readonly List<string> _created = [];
    private bool _isLocked;

    public LoadedFile File { get; private set; } = null!;

    /// <summary>The state machine version that is in force when the stream starts.</summary>
    public int Version { get; private set; }

    /// <summary>Null for the version that the file records, or else 1.</summary>
    public required int? GivenVersion { get; init; }

    public required Action<string> OnProgress { get; init; }

    /// <summary>Writes nothing into the journal or the snapshot store.</summary>
    /// <exception cref="RaftActorsException">The file cannot be imported.</exception>
    public Task LoadAsync(IImportsFiles engine, string path, StreamMembership founders, CancellationToken token) => OwnThread.Run(() =>
    {
        for (string? folder = memberFolder; folder is not null && !Directory.Exists(folder); folder = Path.GetDirectoryName(folder))
        {
            _created.Add(folder);
        }

        _isLocked = _member.TryLock();
        if (!_isLocked)
        {
            throw new IOException($"A node runs this stream in {memberFolder}, or another import does. An import needs a new stream.");
        }

        DiskSync.CreateFolder(_member.Import);
        File = engine.Load(path, _member.Import, mustRepeat: founders.Members.Length > 1, OnProgress, token);
        Version = GivenVersion ?? File.Version ?? 1;
    });

    /// <summary>
    /// Follows from the data, so founders that were given different files never exchange an entry. It also keeps an empty member from being
    /// elected once it has met one of them.
    /// </summary>
    public StreamIdentity IdentityOf(StreamId stream) => StreamIdentity.Draw(Describe(stream).Fingerprint);

    /// <summary>What the founders compare. Files with the same content have the same fingerprint, whatever their bytes are.</summary>
    public FoundingFile Describe(StreamId stream)
    {
        // The identity takes the upper 24 bits, and has to stay what earlier releases have made of the same file.
        ulong header = Fingerprint($"{File.Header}") >> 24;
        return new((Fingerprint($"{stream} {File.Hash} {Version}") ^ header) | 1, Version, File.Rows);
    }

    /// <summary>Hashes a text in the same way on all nodes.</summary>
    public static ulong Fingerprint(FormattableString text) =>
        BinaryPrimitives.ReadUInt64LittleEndian(SHA256.HashData(Encoding.UTF8.GetBytes(text.ToString(CultureInfo.InvariantCulture))));

    public async Task SaveAsync(Stream content, CancellationToken cancellation)
    {
        OnProgress("storing the first snapshot");
        LogRules rules = new(Version, LogRules.CurrentFormat, []);
        using IStateStore store = await OwnThread.Run(File.Open).ConfigureAwait(false);
        await OwnThread.Run(() =>
        {
            store.BeginBatch();
            store.Put([RecordKeys.Rules], rules.Encode());
            store.CommitBatch();
        }).ConfigureAwait(false);
        SnapshotContent.WriteStorePrefix(content, rules);
        await store.ExportAsync(content, cancellation).ConfigureAwait(false);
    }

    public void Dispose()
    {
        try
        {
            _member.DeleteImport();
        }
        finally
        {
            _member.Dispose();
        }

        if (_isLocked && _created is [var own, ..])
        {
            StoreFolder.Delete(own);
            foreach (string parent in _created.Skip(1).TakeWhile(static folder => !Directory.EnumerateFileSystemEntries(folder).Any()))
            {
                HeldFiles.Retry(parent, () => Directory.Delete(parent));
            }
        }
    }
}
