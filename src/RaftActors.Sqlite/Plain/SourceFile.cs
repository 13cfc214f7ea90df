using System.Text;
using RaftActors.Disk;
using RaftActors.Internal.Configuration.Files;
using RaftActors.Sqlite.Native;
using RaftActors.Sqlite.Sql;

namespace RaftActors.Sqlite.Plain;

/// <summary>A database file or a dump. It is only read: not even SQLite's lock or index files appear beside it.</summary>
internal sealed class SourceFile
{
    private const int UriName = 0x40;
    private const int StartBytes = 1024;

    private static readonly string[] Journals = ["-wal", "-journal"];

    private readonly string _path;
    private readonly ImportProblems _problems;
    private readonly (long Bytes, DateTime Written)[] _stamps;

    public SourceFile(string path, ImportProblems problems)
    {
        _problems = problems;
        if (!File.Exists(path))
        {
            throw problems.Last(Directory.Exists(path) ? "It is a folder" : "It does not exist, or this user has no access to it");
        }

        // SQLite keeps the journals beside the file itself.
        _path = File.ResolveLinkTarget(path, returnFinalTarget: true) is { Exists: true } target ? target.FullName : path;
        _stamps = Stamps();
    }

    /// <param name="temporary">A file that may be created: the database of a dump, or a copy on which a journal can be recovered.</param>
    /// <param name="work">The import.</param>
    /// <param name="mustRepeat">Other nodes import the file too.</param>
    public Database Open(string temporary, FileWork work, bool mustRepeat)
    {
        using FileStream file = Read(_path);
        byte[] buffer = new byte[StartBytes];
        ReadOnlySpan<byte> start = file.CanSeek
            ? buffer.AsSpan(0, file.ReadAtLeast(buffer, buffer.Length, throwOnEndOfStream: false))
            : throw _problems.Last("It is not a regular file. Save the data in a file first");
        if (!start.StartsWith("SQLite format 3\0"u8))
        {
            (Encoding encoding, int mark) = TextFile.EncodingOf(start.ToArray());
            if (mark == 0 && start.ContainsAnyInRange((byte)'\0', (byte)'\b'))
            {
                throw _problems.Last("It is neither a SQLite database nor SQL text in UTF-8, or in UTF-16 with a byte order mark. "
                    + "If it is encrypted or compressed, decrypt or unpack it first");
            }

            file.Position = mark;
            using Database db = work.Open(temporary, Database.ReadWrite | Database.Create, out CommandFunctions functions);
            new Dump(db, functions, _problems, mustRepeat).Run(file, encoding, work);
        }
        else if (_stamps.Skip(1).Any(static journal => journal.Bytes > 0))
        {
            work.Show("copying the file with its journal");
            foreach (string suffix in Journals.Where(suffix => File.Exists(_path + suffix)).Prepend(""))
            {
                using FileStream from = Read(_path + suffix);
                using FileStream to = OwnerOnly.Open(temporary + suffix, FileMode.CreateNew, FileAccess.Write, FileShare.None);
                from.CopyTo(to);
            }
        }
        else
        {
            string escaped = string.Join('/', _path.Split(Path.DirectorySeparatorChar).Select(Uri.EscapeDataString));
            return work.Open($"file:///{escaped.TrimStart('/')}?immutable=1", Database.ReadOnly | UriName);
        }

        return work.Open(temporary, Database.ReadWrite);
    }

    /// <summary>No lock has kept writers out, and what they write would be missing in the stream anyway.</summary>
    public void CheckUnchanged()
    {
        if (!Stamps().SequenceEqual(_stamps))
        {
            throw _problems.Last("It has changed while it was read. Stop the program that writes to it, and import it again");
        }
    }

    private FileStream Read(string path)
    {
        try
        {
            return HeldFiles.Retry(
                path, () => new FileStream(path, FileMode.Open, FileAccess.Read, FileShare.ReadWrite | FileShare.Delete));
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw _problems.Last($"It cannot be read: {e.Message}");
        }
    }

    private (long, DateTime)[] Stamps() =>
    [
        .. Journals.Prepend("").Select(suffix => new FileInfo(_path + suffix))
            .Select(static file => file is { Exists: true, Length: > 0 } ? (file.Length, file.LastWriteTimeUtc) : default),
    ];
}
