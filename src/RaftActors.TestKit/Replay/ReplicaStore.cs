using RaftActors.Disk;
using RaftActors.Internal.Members.FsmCaller.Stores;

namespace RaftActors.TestKit.Replay;

/// <summary>The store of one <see cref="Replica{TCommand, TResult}"/> whose state is on disk, used as a member uses it.</summary>
internal sealed class ReplicaStore : IDisposable
{
    public ReplicaStore(IStateOnDisk machine, string folder)
    {
        (Store, Folder) = (new MemberStore(machine), folder);
        Store.Open(Directory.CreateDirectory(folder).FullName);
    }

    public MemberStore Store { get; }

    public string Folder { get; }

    public bool IsInBatch { get; private set; }

    public void EnsureBatch()
    {
        if (!IsInBatch)
        {
            Store.BeginBatch();
            IsInBatch = true;
        }
    }

    public void Commit()
    {
        if (IsInBatch)
        {
            Store.CommitBatch(default);
            IsInBatch = false;
        }
    }

    public async Task<byte[]> ExportAsync()
    {
        Commit();
        using MemoryStream export = new();
        await Task.WhenAll(Store.ExportAsync(export, CancellationToken.None), Store.SyncAsync()).ConfigureAwait(false);
        return export.ToArray();
    }

    public async Task ImportAsync(byte[] export)
    {
        Store.Dispose();
        HeldFiles.DeleteFolder(Folder);
        Store.Open(Directory.CreateDirectory(Folder).FullName);
        using MemoryStream source = new(export, writable: false);
        await Store.ImportAsync(source, CancellationToken.None).ConfigureAwait(false);
        EnsureBatch();
        Commit();
    }

    public void Dispose() => Store.Dispose();
}
