using Microsoft.Data.Sqlite;
using RaftActors.Tests.Shared;

namespace RaftActors.EntityFrameworkCore.Tests.Stores;

/// <summary>A plain SQLite file. The shared cache allows the dirty reads that some tests ask for.</summary>
internal sealed class FileStore : Store
{
    private readonly TemporaryFolder _folder;

    public FileStore(string name, bool autocommits)
        : this(name, autocommits, new TemporaryFolder())
    {
    }

    private FileStore(string name, bool autocommits, TemporaryFolder folder)
        : base(name, new SqliteConnection($"Data Source={folder.File("plain.db")};Cache=Shared;Pooling=False"), autocommits) =>
        _folder = folder;

    public override DbContextOptionsBuilder ConnectSeparately(DbContextOptionsBuilder builder)
    {
        // The migrator's suite migrates in parallel. EF Core opens the file read-only to see whether it exists, and a writer that joins
        // the cache of that connection cannot write.
        SqliteCacheMode cache = UseConnectionString ? SqliteCacheMode.Private : SqliteCacheMode.Shared;
        return builder.UseSqlite(new SqliteConnectionStringBuilder(ConnectionString) { Cache = cache }.ToString());
    }

    public override async ValueTask DisposeAsync()
    {
        await base.DisposeAsync();
        _folder.Dispose();
    }
}
