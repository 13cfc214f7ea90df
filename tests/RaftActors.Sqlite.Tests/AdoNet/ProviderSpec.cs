using System.Data;
using System.Data.Common;
using Akka.Actor;
using Dapper;
using Microsoft.Data.Sqlite;
using Microsoft.EntityFrameworkCore;
using Microsoft.Extensions.DependencyInjection;
using RaftActors.EntityFrameworkCore;
using RaftActors.Hosting;
using RaftActors.Sqlite.Tests.StandIn;
using RaftActors.Tests.Shared;

namespace RaftActors.Sqlite.Tests.AdoNet;

/// <summary>The factory and the data source. It runs alone, because other tests have databases of the same names.</summary>
[Collection(Alone.Name)]
public sealed class ProviderSpec(DatabaseNode node) : IClassFixture<DatabaseNode>
{
    private static RaftProviderFactory Factory => RaftProviderFactory.Instance;

    [Fact]
    public void Factory_must_be_found_by_its_name_and_from_any_connection()
    {
        Recipes.RegisterFactory();
        using DbConnection ofContext = node.Open();

        Assert.Same(Factory, DbProviderFactories.GetFactory("RaftActors"));
        Assert.Same(Factory, DbProviderFactories.GetFactory(ofContext));
    }

    [Theory]
    [InlineData("Raft Stream=app")]
    [InlineData("raft stream=app")]
    [InlineData("RAFTSTREAM=app")]
    [InlineData("  Raft   Stream = 'app' ; ")]
    [InlineData("/dev/null/<no file>=;Raft Stream=app")]
    public void Any_spelling_must_open_the_database(string text)
    {
        using DbConnection own = node.OpenEmpty();
        own.Execute("CREATE TABLE t (a); INSERT INTO t VALUES (1), (2)");
        using DbConnection connection = Factory.CreateConnection();
        using DbContext context = new(node.Options().UseRaft(DatabaseNode.Name).Options);

        connection.ConnectionString = text;
        context.Database.SetConnectionString(text);
        connection.Open();
        using DbCommand command = Factory.CreateCommand();
        DbParameter parameter = Factory.CreateParameter();
        parameter.ParameterName = "@a";
        parameter.Value = 1;
        command.Connection = connection;
        command.CommandText = "DELETE FROM t WHERE a = @a";
        command.Parameters.Add(parameter);

        Assert.Equal(1, command.ExecuteNonQuery());
        Assert.Equal(1, context.Database.ExecuteSqlRaw("DELETE FROM t"));
        Assert.Equal(own.ConnectionString, connection.ConnectionString);
        Assert.Equal(own.ConnectionString, Factory.CreateDataSource(text).ConnectionString);
    }

    [Theory]
    [InlineData("a;b=c")]
    [InlineData(" 'quoted\" ")]
    public void Builder_must_keep_any_name(string name)
    {
        DbConnectionStringBuilder builder = Factory.CreateConnectionStringBuilder();
        builder.ConnectionString = new RaftDataSource(name).ConnectionString;

        Assert.Equal(name, builder["raftstream"]);
        Assert.True(builder.ContainsKey("RAFT  STREAM"));
        Assert.Equal(new RaftDataSource(name).ConnectionString, Factory.CreateDataSource(builder.ConnectionString).ConnectionString);
        Assert.True(builder.Remove("RaftStream"));
        Assert.Empty(builder.ConnectionString);
    }

    [Fact]
    public void Connection_must_change_its_database_only_while_it_is_closed()
    {
        using DbConnection other = node.OpenEmpty(DatabaseNode.Other);
        using DbConnection own = node.OpenEmpty();
        other.Execute("CREATE TABLE t AS SELECT 'other' AS a");
        own.Execute("CREATE TABLE t AS SELECT 'own' AS a");
        using DbConnection connection = Factory.CreateConnection();
        Assert.Contains("Raft Stream=name", Assert.Throws<InvalidOperationException>(connection.Open).Message);
        Assert.Contains("data source", Assert.Throws<ArgumentException>(() => connection.ConnectionString = "Data Source=app.db").Message);
        Assert.Throws<ArgumentException>(() => node.Options().UseRaft(connection));

        connection.ConnectionString = own.ConnectionString;
        connection.Open();
        Assert.Equal("own", connection.ExecuteScalar<string>("SELECT a FROM t"));
        connection.Execute("CREATE TEMP TABLE t AS SELECT 'temporary' AS a");
        Assert.Throws<InvalidOperationException>(() => connection.ConnectionString = other.ConnectionString);
        connection.Close();
        connection.ConnectionString = other.ConnectionString;

        Assert.Equal("other", connection.ExecuteScalar<string>("SELECT a FROM t"));
    }

    [Fact]
    public void GetSchema_must_answer_as_on_a_plain_file()
    {
        using DbConnection plain = DatabaseNode.OpenPlain();
        using DbConnection replicated = node.Open();

        Assert.Equal(Rows(plain.GetSchema()), Rows(replicated.GetSchema()));
        Assert.Equal(Rows(plain.GetSchema("ReservedWords")), Rows(replicated.GetSchema("reservedwords")));
        Assert.Contains("SELECT", Rows(replicated.GetSchema("ReservedWords")));
        Assert.Throws<ArgumentException>(() => replicated.GetSchema("Tables"));

        static string[] Rows(DataTable table) => [.. table.Rows.Cast<DataRow>().Select(row => string.Join(' ', row.ItemArray))];
    }

    [Fact]
    public async Task Migrations_must_take_turns_across_their_connections()
    {
        using DbConnection own = node.OpenEmpty();
        RaftDataSource source = new(DatabaseNode.Name, node.Services);
        TaskCompletionSource begun = new(TaskCreationOptions.RunContinuationsAsynchronously);
        TaskCompletionSource mayEnd = new(TaskCreationOptions.RunContinuationsAsynchronously);
        Task first = source.MigrateAsync(async () =>
        {
            await ExecuteAsync("CREATE TABLE t (a)");
            begun.SetResult();
            await mayEnd.Task;
            await ExecuteAsync("INSERT INTO t VALUES ('first')");
        });
        await Task.WhenAny(begun.Task, first);

        Task second = source.MigrateAsync(() => ExecuteAsync("INSERT INTO t VALUES ('second')"));
        using CancellationTokenSource impatient = new(TimeSpan.FromMilliseconds(200));
        await Assert.ThrowsAnyAsync<OperationCanceledException>(
            () => source.MigrateAsync(() => ExecuteAsync("INSERT INTO t VALUES ('cancelled')"), impatient.Token));
        mayEnd.SetResult();
        await Task.WhenAll(first, second);

        Assert.Equal(["first", "second"], await own.QueryAsync<string>("SELECT a FROM t ORDER BY rowid"));

        async Task ExecuteAsync(string sql)
        {
            await using DbConnection connection = await source.OpenConnectionAsync();
            await connection.ExecuteAsync(sql);
        }
    }

    [Fact]
    public async Task Migration_with_nothing_to_write_must_pass_in_read_only_mode()
    {
        using DbConnection own = node.OpenEmpty();
        RaftDataSource source = new(DatabaseNode.Name, node.Services);
        RaftStream stream = node.Services.GetRequiredService<ActorSystem>().GetRaftStream(DatabaseNode.Name);
        await stream.EnterReadOnlyModeAsync();
        try
        {
            int runs = 0;
            source.Migrate(() => runs += own.ExecuteScalar<int>("SELECT 1"));

            Assert.Equal(1, runs);
            Assert.Throws<ProposalFailedException>(() => source.Migrate(() => own.Execute("CREATE TABLE t (a)")));
        }
        finally
        {
            await stream.LeaveReadOnlyModeAsync();
        }
    }

    [Fact]
    public void No_name_may_be_a_path()
    {
        using DbConnection connection = node.Open();
        string[] names = [connection.DataSource, connection.ConnectionString];
        Assert.All(names, name => Assert.Contains(DatabaseNode.Name, name));

        Assert.All(names.Concat(names.Select(name => Path.GetFullPath(name))), path =>
        {
            // Windows allows this character in no name of a file.
            Assert.Contains('<', Path.GetFileName(path));
            Assert.ThrowsAny<IOException>(() => File.WriteAllText(path, ""));
            Assert.NotEqual(SQLitePCL.raw.SQLITE_OK, OpenAsSqliteNetDoes(path));
            Assert.Throws<SqliteException>(() => Open(new SqliteConnectionStringBuilder { DataSource = path }.ConnectionString));
            Assert.True(Record.Exception(() => Open($"Data Source={path}")) is SqliteException or ArgumentException);
            if (!OperatingSystem.IsWindows())
            {
                Assert.ThrowsAny<IOException>(() => Directory.CreateDirectory(Path.GetDirectoryName(path)!));
            }
        });

        static int OpenAsSqliteNetDoes(string path)
        {
            const int Flags = SQLitePCL.raw.SQLITE_OPEN_READWRITE | SQLitePCL.raw.SQLITE_OPEN_CREATE;
            int code = SQLitePCL.raw.sqlite3_open_v2(path, out SQLitePCL.sqlite3 handle, Flags, null);
            handle.Dispose();
            return code;
        }

        static void Open(string text)
        {
            using SqliteConnection file = new(text);
            file.Open();
        }
    }
}
