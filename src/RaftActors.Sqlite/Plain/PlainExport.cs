using System.Globalization;
using Microsoft.Data.Sqlite;
using RaftActors.Disk;
using RaftActors.Sqlite.Ado;
using RaftActors.Sqlite.Digests;
using RaftActors.Sqlite.Files;
using RaftActors.Sqlite.Native;
using RaftActors.Threads;

namespace RaftActors.Sqlite.Plain;

/// <summary>Makes an ordinary database of the copy of a store. The file appears only when it is complete and durable.</summary>
/// <remarks>Its <c>application_id</c> is 0x52414658 ("RAFX"), and its <c>user_version</c> the state machine version.</remarks>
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
                string plain = Path.Combine(Folder, "plain.db");
                (int, long) size = Write(Path.Combine(Folder, DatabaseFile.Name), plain, version, new FileWork(onProgress, cancellation));
                HeldFiles.Retry(plain, () => File.Move(plain, _path, overwrite: false), HeldFiles.AfterLongWork);
                DiskSync.SyncFolder(Path.GetDirectoryName(_path)!);
                return size;
            }
            catch (SqliteException e)
            {
                cancellation.ThrowIfCancellationRequested();
                throw new IOException(e.Message, e);
            }
        });

    /// <summary>Frees the space of a file in <see cref="Folder"/> early.</summary>
    public void Delete(string name) => HeldFiles.Delete(Path.Combine(Folder, name));

    public void Dispose() => HeldFiles.DeleteFolder(Folder);

    private static (int Tables, long Rows) Write(string state, string file, int version, FileWork work)
    {
        OwnerOnly.Open(file, FileMode.CreateNew, FileAccess.Write, FileShare.None).Dispose();
        using Database source = work.Open(state, Database.ReadWrite);
        using Database target = work.Open(file, Database.ReadWrite);
        FileWork.Unprotect(source);
        List<SchemaObject> all = SchemaObject.AllOf(source).FindAll(static item => !item.IsOfRuntime);
        work.Show("merging full-text indexes");
        for (bool isFirst = true; FullTextMerge.Step(source, isFirst);)
        {
            isFirst = false;
        }

        if (all.Exists(static item => item.Name == Schema.Statistics))
        {
            source.Execute($"DELETE FROM {Schema.Statistics} WHERE tbl = '{TableSum.Records}'");
        }

        DatabaseCopy copy = new(source, target, work);
        target.Execute("PRAGMA ignore_check_constraints = ON");
        copy.Begin();
        foreach (SchemaObject item in DatabaseCopy.InOrder(all))
        {
            copy.Add(item);
        }

        target.Execute(
            string.Create(CultureInfo.InvariantCulture, $"PRAGMA application_id = {ApplicationId}; PRAGMA user_version = {version}"));
        copy.Commit();
        target.SyncMainFile();
        return (SchemaObject.CountTables(all), copy.Rows);
    }
}
