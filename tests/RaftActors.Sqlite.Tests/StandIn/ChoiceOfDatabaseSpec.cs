using System.Data.Common;
using Dapper;
using Microsoft.Data.Sqlite;
using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.Diagnostics;
using Microsoft.EntityFrameworkCore.Infrastructure;
using Microsoft.EntityFrameworkCore.Storage;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using RaftActors.EntityFrameworkCore;
using static RaftActors.Sqlite.Tests.StandIn.DatabaseNode;

namespace RaftActors.Sqlite.Tests.StandIn;

/// <summary>A context reaches the database that was named last, or is refused. Each database here has one note, with its name.</summary>
public sealed class ChoiceOfDatabaseSpec : IClassFixture<DatabaseNode>, IDisposable
{
    private const string Scratch = "Data Source=:memory:";

    private readonly DatabaseNode _node;
    private readonly DbConnection _own;
    private readonly DbConnection _other;
    private readonly DbConnection _plain = WithNote(OpenPlain(), "plain");

    public ChoiceOfDatabaseSpec(DatabaseNode node)
    {
        _node = node;
        _own = WithNote(node.OpenEmpty(), Name);
        _other = WithNote(node.OpenEmpty(Other), Other);
    }

    private DbContextOptionsBuilder OnRaft => _node.Options().UseRaft(Name);

    [Fact]
    public void Every_keyword_of_a_connection_string_must_be_refused_with_the_way_for_tenants()
    {
        string[] settings = [.. new SqliteConnectionStringBuilder().Keys.Cast<string>().Select(keyword => $"{keyword}=1")];
        Assert.Contains("Mode=1", settings);

        foreach (string text in (string[])[.. settings, .. settings.Select(s => $"{_own.ConnectionString};{s}"), _other.ConnectionString])
        {
            using Notes db = new(OnRaft.Options);
            AssertRefused(() => db.Database.SetConnectionString(text));
            AssertRefused(() => db.Database.GetDbConnection().ConnectionString = text);
            AssertRefused(() => Read(OnRaft.UseSqlite(text)));
        }
    }

    [Fact]
    public void A_connection_string_from_a_missing_setting_must_be_refused()
    {
        using Notes db = new(OnRaft.Options);

        AssertRefused(() => db.Database.SetConnectionString(null));
        AssertRefused(() => Read(OnRaft.UseSqlite(connectionString: null)));
        AssertRefused(() => Read(OnRaft.UseSqlite("")));
    }

    [Fact]
    public void A_file_in_OnConfiguring_must_be_refused_unless_it_is_only_a_fallback()
    {
        using Notes fallback = new Configured(OnRaft.Options, options => _ = options.IsConfigured ? options : options.UseSqlite(Scratch));
        using Notes tenant = new Configured(OnRaft.Options, options => options.UseSqlite(Scratch));

        Assert.Equal(Name, fallback.Read());
        AssertRefused(() => tenant.Read());
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_second_registration_with_a_file_must_not_wipe_the_cluster(bool isPooled)
    {
        ServiceCollection services = new();
        Add(options => options.UseRaft(Name).UseApplicationServiceProvider(_node.Services));
        Add(options => options.UseSqlite(Scratch));
        AssertRefused(Delete);

        // As the refusal advises.
        services.RemoveAll<IDbContextOptionsConfiguration<Notes>>();
        Add(options => options.UseSqlite(Scratch));
        Delete();

        Assert.Equal(Name, Read(OnRaft));

        void Add(Action<DbContextOptionsBuilder> configure) =>
            _ = isPooled ? services.AddDbContextPool<Notes>(configure) : services.AddDbContext<Notes>(configure);

        void Delete()
        {
            using ServiceProvider provider = services.BuildServiceProvider();
            provider.GetRequiredService<Notes>().Database.EnsureDeleted();
        }
    }

    [Fact]
    public void Of_any_three_calls_the_last_must_count_or_be_refused()
    {
        (string? Reached, Func<DbContextOptionsBuilder, DbContextOptionsBuilder> Use)[] calls =
        [
            (Name, o => o.UseRaft(Name)), (Other, o => o.UseRaft(Other)), (Name, o => o.UseSqlite(_own)), (Other, o => o.UseSqlite(_other)),
            (null, o => o.UseSqlite(Scratch)), (null, o => o.UseSqlite(_plain)),
        ];

        foreach ((string? reached, DbContextOptionsBuilder options) in
            from second in calls from last in calls select (last.Reached, last.Use(second.Use(OnRaft)).UseSqlite(s => s.MaxBatchSize(9))))
        {
            if (reached is null)
            {
                AssertRefused(() => Read(options));
            }
            else
            {
                Assert.Equal(reached, Read(options));
            }
        }
    }

    [Fact]
    public void A_connection_that_is_set_must_be_used_until_it_is_taken_back()
    {
        using Notes db = new(OnRaft.Options);
        db.Database.SetConnectionString(db.Database.GetConnectionString());

        db.Database.SetDbConnection(_other);
        Assert.Equal(Other, db.Read());
        db.Database.SetDbConnection(_plain);
        Assert.Equal("plain", db.Read());
        AssertRefused(() => db.Database.EnsureDeleted());
        db.Database.SetDbConnection(null);
        Assert.Equal(Name, db.Read());
    }

    [Fact]
    public void An_interceptor_that_creates_the_connection_must_be_asked() =>
        Assert.Equal(Other, Read(OnRaft.AddInterceptors(new Chooser(_other))));

    [Fact]
    public async Task A_database_must_exist_from_its_creation_to_its_deletion()
    {
        await using Notes db = new(OnRaft.Options);
        IRelationalDatabaseCreator creator = db.GetService<IRelationalDatabaseCreator>();

        Assert.True(await db.Database.EnsureDeletedAsync());
        Assert.Equal([false, false, false], await AskAsync());
        Assert.True(await db.Database.EnsureCreatedAsync());
        Assert.Equal([true, true, true], await AskAsync());
        Assert.Empty(db.Set<Note>());

        await _own.ExecuteAsync("DROP TABLE Note; CREATE VIEW alone AS SELECT 1");
        Assert.True(await db.Database.EnsureDeletedAsync());
        Assert.False(await db.Database.EnsureDeletedAsync());

        async Task<List<bool>> AskAsync() => [await Task.Run(creator.Exists), await creator.ExistsAsync(), await creator.CanConnectAsync()];
    }

    public void Dispose()
    {
        _own.Dispose();
        _other.Dispose();
        _plain.Dispose();
    }

    private static DbConnection WithNote(DbConnection connection, string name)
    {
        connection.Execute("CREATE TABLE Note (Id); INSERT INTO Note VALUES (@name)", new { name });
        return connection;
    }

    private static void AssertRefused(Action use) =>
        Assert.Contains("per tenant, register AddRaftCatalog", Assert.Throws<InvalidOperationException>(use).Message);

    private static string Read(DbContextOptionsBuilder options)
    {
        using Notes db = new(options.Options);
        return db.Read();
    }

    private sealed record Note(string Id);

    private class Notes(DbContextOptions options) : DbContext(options)
    {
        public string Read() => Set<Note>().Single().Id;

        protected override void OnModelCreating(ModelBuilder modelBuilder) => modelBuilder.Entity<Note>();
    }

    private sealed class Configured(DbContextOptions options, Action<DbContextOptionsBuilder> configure) : Notes(options)
    {
        protected override void OnConfiguring(DbContextOptionsBuilder optionsBuilder) => configure(optionsBuilder);
    }

    private sealed class Chooser(DbConnection chosen) : DbConnectionInterceptor
    {
        public override InterceptionResult<DbConnection> ConnectionCreating(
            ConnectionCreatingEventData eventData, InterceptionResult<DbConnection> result) =>
            InterceptionResult<DbConnection>.SuppressWithResult(chosen);
    }
}
