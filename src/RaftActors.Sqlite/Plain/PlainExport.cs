using System.Globalization;
using Microsoft.Data.Sqlite;
using RaftActors.Disk;
using RaftActors.Sqlite.Ado;
using RaftActors.Sqlite.Digests;
using RaftActors.Sqlite.Files;
using RaftActors.Sqlite.Native;
using RaftActors.Sqlite.Sql;
using RaftActors.Threads;

namespace RaftActors.Sqlite.Plain;

/// <summary>Makes an ordinary database of the copy of a store. The file appears only when it is complete and durable.</summary>
/// <remarks>
/// Its <c>application_id</c> is 0x52414658 ("RAFX"), and its <c>user_version</c> the state machine version. But if the application of a
/// <c>RaftDatabase</c> has set either, it has that application's numbers.
/// </remarks>
internal sealed class PlainExport : IDisposable
{
    private const int ApplicationId = 0x52414658;

    private readonly string _path;

    /// <param name="path">The full path of the result.</param>
    /// <exception cref="IOException">It cannot be created.</exception>
    public PlainExport(string path)
    {
        // SQLite would apply a journal that another database has left under that name.
        if (Array.Find([path, $"{path}-wal", $"{path}-journal"], Path.Exists) is { } existing)
        {
            throw new IOException($"{existing} exists. Delete it, or choose another name.");
        }

        if (!Directory.Exists(Path.GetDirectoryName(path)))
        {
            throw new IOException("Its folder does not exist.");
        }

        (_path, Folder) = (path, $"{path}.{Guid.NewGuid().ToString("N")[..8]}.partial");
        DiskSync.CreateFolder(Folder);
    }

    /// <summary>For all temporary files. Only its owner has access, and it is deleted at the end.</summary>
    public string Folder { get; }

    /// <summary>Null unless the database is an export.</summary>
    public static int? VersionOf(Database db) =>
        db.Number("PRAGMA application_id") == ApplicationId && db.Number("PRAGMA user_version") is >= 0 and var version
            ? (int)version
            : null;

    /// <summary>The first step: takes the store that a snapshot holds.</summary>
    /// <exception cref="InvalidDataException">The copy is damaged, or not of a state in SQLite.</exception>
    public async Task UnpackAsync(Stream copy, CancellationToken cancellation)
    {
        using SqliteStore store = new(Folder, new StateConnection(), StoreOptions.Default);
        await store.ImportAsync(copy, cancellation).ConfigureAwait(false);
    }

    /// <summary>The second step: writes the application's part of that store.</summary>
    /// <exception cref="IOException">It has failed.</exception>
    public Task<(int Tables, long Rows)> WriteAsync(int version, Action<string> onProgress, CancellationToken cancellation) =>
        OwnThread.Run(() =>
        {
            try
            {
                FileWork work = new(onProgress, cancellation);
                using Database source = work.Open(Path.Combine(Folder, DatabaseFile.Name), Database.ReadWrite);
                RemoveDeletedRows(source, work);
                return Write(source, HeaderField.AreUsedIn(source) ? null : version, work);
            }
            catch (SqliteException e)
            {
                cancellation.ThrowIfCancellationRequested();
                throw new IOException(e.Message, e);
            }
        });

    /// <summary>Writes the application's part of a store that is open already. It only reads that, and blocks.</summary>
    /// <param name="source">The store.</param>
    /// <param name="version">The state machine version, for the file's header; null for the application's own numbers.</param>
    /// <param name="work">Reports the progress, and can cancel it.</param>
    public (int Tables, long Rows) Write(Database source, int? version, FileWork work)
    {
        string plain = Path.Combine(Folder, "plain.db");
        (int, long) size = Copy(source, plain, version, work);
        HeldFiles.Retry(plain, () => File.Move(plain, _path, overwrite: false), HeldFiles.AfterLongWork);
        DiskSync.SyncFolder(Path.GetDirectoryName(_path)!);
        return size;
    }

    /// <summary>Frees the space of a file in <see cref="Folder"/> early.</summary>
    public void Delete(string name) => HeldFiles.Delete(Path.Combine(Folder, name));

    public void Dispose() => HeldFiles.DeleteFolder(Folder);

    private static void RemoveDeletedRows(Database store, FileWork work)
    {
        FileWork.Unprotect(store);
        work.Show("merging full-text indexes");
        for (bool isFirst = true; FullTextMerge.Step(store, isFirst);)
        {
            isFirst = false;
        }
    }

    private static (int Tables, long Rows) Copy(Database source, string file, int? version, FileWork work)
    {
        OwnerOnly.Open(file, FileMode.CreateNew, FileAccess.Write, FileShare.None).Dispose();
        using Database target = work.Open(file, Database.ReadWrite);
        List<SchemaObject> all = SchemaObject.AllOf(source).FindAll(static item => !item.IsOfRuntime);
        DatabaseCopy copy = new(source, target, work);
        target.Execute("PRAGMA ignore_check_constraints = ON");
        copy.Begin();
        foreach (SchemaObject item in DatabaseCopy.InOrder(all))
        {
            copy.Add(item);
        }

        if (all.Exists(static item => item.Name == Schema.Statistics))
        {
            target.Execute($"DELETE FROM {Schema.Statistics} WHERE tbl = '{TableSum.Records}'");
        }

        WriteHeader(source, target, version);
        copy.Commit();
        target.SyncMainFile();
        return (SchemaObject.CountTables(all), copy.Rows);
    }

    private static void WriteHeader(Database source, Database target, int? version)
    {
        if (version is not null)
        {
            target.Execute(
                string.Create(CultureInfo.InvariantCulture, $"PRAGMA application_id = {ApplicationId}; PRAGMA user_version = {version}"));
            return;
        }

        foreach (HeaderField header in HeaderField.All)
        {
            header.CopyToPlainFile(source, target);
        }
    }
}
