using System.Data.Common;
using Microsoft.Data.Sqlite;
using Microsoft.EntityFrameworkCore;
using Microsoft.Extensions.DependencyInjection;
using RaftActors.EntityFrameworkCore;
using RaftActors.Hosting.Tests.Database;
using RaftActors.Tests.Shared;

namespace RaftActors.Hosting.Tests.OneCall;

/// <summary>The keywords of the connection string that an application had for its SQLite file.</summary>
[Collection(VirtualTime.Name)]
public sealed class KeywordsSpec
{
    private const string Schema = """
        CREATE TABLE parents (id INTEGER PRIMARY KEY);
        CREATE TABLE children (parent REFERENCES parents ON DELETE CASCADE);
        CREATE TABLE deleted (id);
        CREATE TRIGGER noted AFTER DELETE ON parents BEGIN INSERT INTO deleted VALUES (old.id); END;
        INSERT INTO parents VALUES (1);
        INSERT INTO children VALUES (1);
        """;

    [Theory]
    [InlineData("Foreign Keys=False", true)]
    [InlineData("Foreign Keys=False", false)]
    [InlineData("recursive triggers=true;Command Timeout=7;Cache=Private;Mode=ReadWrite", true)]
    [InlineData("Recursive Triggers=True;Foreign Keys=True;Default Timeout=7", false)]
    public async Task Keywords_must_have_the_effect_that_they_have_on_the_file(string keywords, bool isOfImport)
    {
        using TemporaryFolder folder = new();
        string file = $"Filename={folder.File("old.db")};Pooling=False";
        await using (BlogContext creator = new(new DbContextOptionsBuilder<BlogContext>().UseSqlite(file).Options))
        {
            await creator.Database.ExecuteSqlRawAsync(Schema);
        }

        string given = $"{file};{keywords}";
        await using VirtualHosts hosts = new(1, host => host.Services
            .AddRaftDatabase("old", importFrom: isOfImport ? given : file)
            .AddPooledDbContextFactory<BlogContext>(options => (isOfImport ? options : options.UseSqlite(given)).UseRaft("old")))
        {
            Timeouts = HostCluster.ProductDefaults,
            CallsWithRaft = false,
        };
        await hosts.StartAllAsync();
        IDbContextFactory<BlogContext> pool = hosts[1].GetRequiredService<IDbContextFactory<BlogContext>>();
        await using (BlogContext first = await pool.CreateDbContextAsync())
        {
            await first.Database.ExecuteSqlRawAsync("SELECT 1");
        }

        await using BlogContext replicated = await pool.CreateDbContextAsync();
        await using SqliteConnection plain = new(given);

        Assert.Equal(await ReplaceAsync(plain), await ReplaceAsync(replicated.Database.GetDbConnection()));
        if (isOfImport)
        {
            await using DbConnection withoutContext = new RaftDataSource("old", hosts[1]).CreateConnection();
            Assert.Equal(await ReplaceAsync(plain), await ReplaceAsync(withoutContext));
        }
    }

    [Fact]
    public async Task Context_that_was_read_only_must_stay_so()
    {
        await using SeededBlogs blogs = new(1);
        await blogs.Hosts.StartAllAsync();
        DbContextOptionsBuilder<BlogContext> options = new();
        options.UseApplicationServiceProvider(blogs.Hosts[1]).UseSqlite("Data Source=old.db;Mode=ReadOnly").UseRaft(SeededBlogs.Main);
        await using BlogContext db = new(options.Options);

        db.Remove(await db.Blogs.SingleAsync());

        Exception refusal = await Assert.ThrowsAsync<DbUpdateException>(() => db.SaveChangesAsync());
        Assert.Contains("readonly", refusal.InnerException!.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("Data Source=a.db;Password=hunter2", "Password", true)]
    [InlineData("DataSource=a.db;Vfs=unix-none", "Vfs", true)]
    [InlineData("Data Source=a.db;Version=3", "version", true)]
    [InlineData("Data Source=a.db;Mode=ReadOnly", "Mode=ReadOnly", false)]
    [InlineData("Data Source=a.db;Mode=Memory", "Mode=Memory", false)]
    [InlineData("Data Source=file:a.db?mode=ro", "file:", false)]
    public void Keyword_that_cannot_be_honored_must_be_refused(string given, string keyword, bool isAlsoRefusedByUseRaft)
    {
        Exception refusal = Assert.Throws<ArgumentException>(() => new ServiceCollection().AddRaftDatabase("old", importFrom: given));

        Assert.Contains(keyword, refusal.Message, StringComparison.OrdinalIgnoreCase);
        Assert.DoesNotContain("hunter2", refusal.Message, StringComparison.Ordinal);
        Exception? ofUseRaft = Record.Exception(() => new DbContextOptionsBuilder().UseSqlite(given).UseRaft("old"));
        Assert.Equal(isAlsoRefusedByUseRaft, ofUseRaft is not null);
    }

    /// <summary>Replaces the parent, and returns the number of children, the number of noted deletions, and the timeout.</summary>
    private static async Task<string> ReplaceAsync(DbConnection connection)
    {
        await connection.OpenAsync();
        await using DbCommand command = connection.CreateCommand();
        command.CommandText = "REPLACE INTO parents VALUES (1)";
        await command.ExecuteNonQueryAsync();
        command.CommandText = "SELECT (SELECT count(*) FROM children) || ' ' || (SELECT count(*) FROM deleted)";
        return $"{await command.ExecuteScalarAsync()} {command.CommandTimeout}";
    }
}
