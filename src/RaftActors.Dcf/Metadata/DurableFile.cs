using RaftActors.Disk;

namespace RaftActors.Dcf;

/// <summary>
/// Replaces a file as one step that survives a power cut: temporary file, fsync, rename, fsync of the folder. On Unix the
/// system calls are made directly, because <c>FileStream.Flush(true)</c> hides a failed fsync there (.NET 10.0).
/// </summary>
internal static class DurableFile
{
    public static void Write(string path, ReadOnlySpan<byte> bytes)
    {
        string folder = Path.GetDirectoryName(Path.GetFullPath(path))!;
        DiskSync.CreateFolder(folder);
        string temporary = path + ".tmp";
        using (FileStream stream = OwnerOnly.Open(temporary, FileMode.Create, FileAccess.Write, FileShare.None))
        {
            stream.Write(bytes);
            stream.Flush(flushToDisk: OperatingSystem.IsWindows());
            if (!OperatingSystem.IsWindows())
            {
                DiskSync.Check(DiskSync.Sync((int)stream.SafeFileHandle.DangerousGetHandle()), temporary);
            }
        }

        File.Move(temporary, path, overwrite: true);
        DiskSync.SyncFolder(folder);
    }
}
