namespace RaftActors.Journal.Storage;

/// <summary>The file operations that the write-ahead log needs. Tests substitute an implementation that fails on demand.</summary>
internal interface IFileSystem
{
    /// <summary>Creates a directory durably, if it is missing.</summary>
    void CreateDirectory(string path);

    /// <summary>The full paths of the files in the directory.</summary>
    IReadOnlyList<string> List(string directory);

    IStorageFile Open(string path, StorageMode mode);

    /// <summary>Renames a file, replacing any that has the new name. That is durable only after <see cref="SyncDirectory"/>.</summary>
    void Rename(string from, string to);

    void Delete(string path);

    /// <summary>Makes creations, renames and deletions in the directory durable.</summary>
    void SyncDirectory(string path);

    /// <summary>The free space of the directory's disk; null if it is not known.</summary>
    long? FreeBytes(string directory) => null;

    /// <summary>Takes an exclusive advisory lock on a file; null if another holds it. Disposing the result releases the lock.</summary>
    IDisposable? TryLock(string path);
}

/// <summary>How a file is opened.</summary>
internal enum StorageMode
{
    Read,
    ReadWrite,
    CreateNew,
}

/// <summary>An open file. Every method throws when the operation did not succeed in full.</summary>
internal interface IStorageFile : IDisposable
{
    long Length { get; }

    /// <summary>Reads from the offset until the buffer is full or the file ends. Returns the number of bytes read.</summary>
    int Read(Span<byte> buffer, long offset);

    void Write(ReadOnlySpan<byte> bytes, long offset);

    /// <summary>Writes the buffers one after the other, starting at the offset.</summary>
    void Write(IReadOnlyList<ReadOnlyMemory<byte>> pieces, long offset)
    {
        foreach (ReadOnlyMemory<byte> piece in pieces)
        {
            Write(piece.Span, offset);
            offset += piece.Length;
        }
    }

    /// <summary>Makes the file's content durable. With <paramref name="metadata"/>, so are its other attributes, such as times.</summary>
    void Sync(bool metadata);

    /// <summary>Grows the file to at least this length, and reserves the disk space for it where possible.</summary>
    void Allocate(long length);

    /// <summary>Records the file's new path after a rename, for error messages.</summary>
    void MovedTo(string path)
    {
    }

    /// <summary>Opens the file a second time, for writes that bypass the page cache; null where that is not possible.</summary>
    IBlockFile? OpenBlocks() => null;
}

/// <summary>
/// A file to which whole blocks are written directly, bypassing the page cache. Ordinary reads afterwards see what was written.
/// </summary>
internal interface IBlockFile : IDisposable
{
    /// <summary>Writes whole blocks, or throws. Like any other write, this is durable only after a sync of the file.</summary>
    /// <param name="blocks">Whole blocks, at an address that is a multiple of their size.</param>
    /// <param name="offset">A multiple of the block size, within the file.</param>
    void Write(ReadOnlySpan<byte> blocks, long offset);
}
