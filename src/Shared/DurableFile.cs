namespace RaftActors.Disk;

/// <summary>
/// Replaces a file as one step that survives a power cut: temporary file, fsync, rename, fsync of the folder.
/// </summary>
internal static class DurableFile
{
    public static void Write(string path, ReadOnlySpan<byte> bytes)
    {
        string folder = Path.GetDirectoryName(Path.GetFullPath(path))!;
        DiskSync.CreateFolder(folder);
        string temporary = path + ".tmp";
        using (FileStream stream = HeldFiles.Retry(temporary, Create))
        {
            stream.Write(bytes);
            DiskSync.Sync(stream);
        }

        HeldFiles.Retry(path, () => File.Move(temporary, path, overwrite: true));
        DiskSync.SyncFolder(folder);

        FileStream Create() => OwnerOnly.Open(temporary, FileMode.Create, FileAccess.Write, FileShare.None);
    }
}
