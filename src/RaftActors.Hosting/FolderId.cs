using RaftActors.Disk;

namespace RaftActors.Hosting;

/// <summary>A random ID in a file of the node's data folder. Only one process at a time can have it, because it locks that file.</summary>
/// <remarks>The file has the 16 bytes of the ID. It is not synced: without it, a node only waits for its predecessor's leases.</remarks>
internal sealed class FolderId(FileStream file, string value) : IDisposable
{
    public string Value => value;

    /// <summary>Null if another process has it, or if it cannot be written or locked.</summary>
    /// <exception cref="IOException">The folder was created, but could not be synced. The log must not rely on it.</exception>
    public static FolderId? TryLock(string path)
    {
        string folder = Path.GetDirectoryName(path)!;
        try
        {
            DiskSync.CreateFolder(folder);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException && !Directory.Exists(folder))
        {
            // The streams report that when they start.
            return null;
        }

        FileStream? file = TryOpen(path);

        // .NET does not report a file system without locks.
        using FileStream? second = TryOpen(path);
        if (file is not null && second is null && ReadOrCreate(file) is { } id)
        {
            return new FolderId(file, Convert.ToHexString(id));
        }

        file?.Dispose();
        return null;
    }

    public void Dispose() => file.Dispose();

    private static FileStream? TryOpen(string path)
    {
        try
        {
            return OwnerOnly.Open(path, FileMode.OpenOrCreate, FileAccess.ReadWrite, FileShare.None, bufferSize: 0);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return null;
        }
    }

    private static byte[]? ReadOrCreate(FileStream file)
    {
        try
        {
            // A power loss can leave zeros, which another disk could have too.
            byte[] id = new byte[16];
            if (RandomAccess.Read(file.SafeFileHandle, id, 0) < id.Length || new Guid(id) == Guid.Empty)
            {
                RandomAccess.Write(file.SafeFileHandle, id = Guid.NewGuid().ToByteArray(), 0);
            }

            return id;
        }
        catch (IOException)
        {
            return null;
        }
    }
}
