using System.Globalization;
using System.Text;
using RaftActors.Disk;

namespace RaftActors.Dcf;

/// <summary>
/// A file of log lines. When it is full it gets the time as a part of its name, and a new one begins; old ones are deleted.
/// </summary>
internal sealed class DcfLogFile(string path) : IDisposable
{
    private readonly string _folder = Path.GetDirectoryName(path)!;
    private FileStream? _file;

    public required int FilePermission { get; init; }

    public required int FolderPermission { get; init; }

    /// <summary>How the time is written in the names of older files.</summary>
    public required string BackupName { get; init; }

    public required Func<long> MaxBytes { get; init; }

    public required Func<int> MaxBackups { get; init; }

    /// <exception cref="IOException">It cannot be written.</exception>
    /// <exception cref="UnauthorizedAccessException">This process may not write it.</exception>
    public void Open()
    {
        if (!Directory.Exists(_folder))
        {
            Directory.CreateDirectory(_folder);
            SetMode(_folder, FolderPermission);
        }

        // Without a buffer, so that a line is in the file when its write ends, and others may read and rename it meanwhile.
        _file = new FileStream(path, FileMode.Append, FileAccess.Write, FileShare.ReadWrite | FileShare.Delete, bufferSize: 0);
        SetMode(path, FilePermission);
    }

    public void Write(string line)
    {
        try
        {
            byte[] bytes = Encoding.UTF8.GetBytes(line);
            if (_file is { Position: > 0 } full && full.Position + bytes.Length > MaxBytes())
            {
                Dispose();
                TryRoll();
            }

            if (_file is null)
            {
                Open();
            }

            _file!.Write(bytes);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            Dispose();
        }
    }

    public void Dispose()
    {
        _file?.Dispose();
        _file = null;
    }

    private void TryRoll()
    {
        try
        {
            HeldFiles.Retry(path, Roll, TimeSpan.Zero);
        }
        catch (IOException e) when (HeldFiles.MayBeHeld(e))
        {
            // The file grows beyond its limit until the other program has closed it.
        }
    }

    private void Roll()
    {
        string name = Path.GetFileNameWithoutExtension(path);
        string extension = Path.GetExtension(path);
        string now = DateTime.UtcNow.ToString(BackupName, CultureInfo.InvariantCulture);
        File.Move(path, Path.Combine(_folder, $"{name}_{now}{extension}"), overwrite: true);
        string[] backups = Directory.GetFiles(_folder, $"{name}_*{extension}");

        // File systems count time in steps of milliseconds, so names decide between files of the same step.
        foreach (string old in backups.OrderByDescending(File.GetLastWriteTimeUtc).ThenByDescending(f => f, StringComparer.Ordinal)
            .Skip(MaxBackups()))
        {
            File.Delete(old);
        }
    }

    private static void SetMode(string path, int mode)
    {
        if (!OperatingSystem.IsWindows())
        {
            File.SetUnixFileMode(path, (UnixFileMode)mode);
        }
    }
}
