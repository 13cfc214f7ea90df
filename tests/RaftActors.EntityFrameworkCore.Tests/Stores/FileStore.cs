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

    public override DbContextOptionsBuilder ConnectSeparately(DbContextOptionsBuilder builder) => builder.UseSqlite(ConnectionString);

    public override async ValueTask DisposeAsync()
    {
        await base.DisposeAsync();
        _folder.Dispose();
    }
}
