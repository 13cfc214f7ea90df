using System.Data;
using System.Data.Common;
using Dapper;
using Microsoft.Data.Sqlite;

namespace RaftActors.Sqlite.Tests.Engine;

/// <summary>Dapper and ADO.NET work as they do with Microsoft.Data.Sqlite, and the runtime's records as the contract says.</summary>
[Trait("Tier", "Quick")]
public sealed class ProviderSpec : IDisposable
{
    private readonly TestStore _store = new("CREATE TABLE t (id INTEGER PRIMARY KEY, name TEXT, price TEXT, at TEXT, weight REAL)");

    [Fact]
    public void Memory_must_be_stored_as_a_blob_with_every_version_of_Microsoft_Data_Sqlite()
    {
        byte[] bytes = [1, 2, 3];
        using DbCommand command = _store.Sql.CreateCommand();
        command.CommandText = "SELECT hex($a) || hex($b)";
        command.Parameters.Add(new SqliteParameter("a", bytes.AsMemory(1)));
        command.Parameters.Add(new SqliteParameter("b", new ReadOnlyMemory<byte>(bytes, 0, 1)));

        Assert.Equal("020301", command.ExecuteScalar());
    }

    [Fact]
    public void Values_must_be_stored_as_by_Microsoft_Data_Sqlite_and_be_read_back()
    {
        using SqliteConnection reference = new("Data Source=:memory:");
        reference.Open();
        Check("");
        Check("a\0é😀");
        Check(Array.Empty<byte>());
        Check(new byte[] { 0, 255 });
        Check(true);
        Check('x');
        Check((byte)200);
        Check((sbyte)-3);
        Check((short)-4);
        Check(int.MinValue);
        Check(uint.MaxValue);
        Check(long.MinValue);
        Check(ulong.MaxValue);
        Check(1.5f);
        Check(0.1);
        Check(-12.3400m);
        Check(DayOfWeek.Friday);
        Check(Guid.NewGuid());
        Check(TestStore.Now.DateTime);
        Check(TestStore.Now.ToOffset(TimeSpan.FromHours(-2.5)));
        Check(new DateOnly(2031, 2, 3));
        Check(new TimeOnly(4, 5, 6));
        Check(new TimeOnly(4, 5, 6, 7));
        Check(TimeSpan.FromSeconds(-100_000.5));

        void Check<T>(T value)
        {
            (string Stored, T Read)[] results = [.. new[] { reference, _store.Sql }.Select(connection =>
            {
                using DbCommand command = connection.CreateCommand();
                command.CommandText = "SELECT typeof($v) || hex($v), $v";
                command.Parameters.Add(new SqliteParameter("v", value));
                using DbDataReader reader = command.ExecuteReader();
                Assert.True(reader.Read());
                return (reader.GetString(0), reader.GetFieldValue<T>(1));
            })];
            Assert.Equal(results[0].Stored, results[1].Stored);
            Assert.Equal(value, results[1].Read);
        }
    }

    [Fact]
    public async Task Dapper_must_write_and_read()
    {
        Item[] items =
            [.. Enumerable.Range(1, 3).Select(i => new Item { Id = i, Name = $"n{i}", Price = i / 4m, At = TestStore.Now.DateTime })];
        items[1].Weight = 2.5;
        _store.Batch(() => _store.Command(
            () => Assert.Equal(3, _store.Sql.Execute("INSERT INTO t VALUES (@Id, @Name, @Price, @At, @Weight)", items))));

        Assert.Equal(items, await _store.Sql.QueryAsync<Item>("SELECT * FROM t ORDER BY id"));
        Assert.Equal([1, 3], _store.Sql.Query<int>("SELECT id FROM t WHERE id IN @ids ORDER BY id", new { ids = new[] { 3, 1, 9 } }));
        Assert.Equal("n2", _store.Sql.QuerySingle("SELECT name FROM t WHERE id = ?id?", new { id = 2 }).name);
        Assert.Null(_store.Sql.QuerySingleOrDefault<Item>("SELECT * FROM t WHERE id = 9"));
        using SqlMapper.GridReader grid = _store.Sql.QueryMultiple("SELECT count(*) FROM t; SELECT 1 WHERE 0; SELECT max(name) FROM t");
        Assert.Equal((3, 0, "n3"), (grid.ReadSingle<int>(), grid.Read<int>().Count(), grid.ReadSingle<string>()));
    }

    [Fact]
    public void Readers_of_one_text_must_nest_and_survive_the_eviction_of_their_statements()
    {
        const string All = "SELECT id FROM t ORDER BY id";
        _store.Apply("INSERT INTO t (id) VALUES (1), (2)");
        using IDataReader outer = _store.Sql.ExecuteReader(All);
        Assert.True(outer.Read());
        Assert.Equal("1,2", _store.Text(All));
        Assert.All(Enumerable.Range(0, 600), i => Assert.Equal($"{i}", _store.Text($"SELECT {i}")));

        Assert.True(outer.Read());
        Assert.Equal(2L, outer["ID"]);
        Assert.False(outer.Read() || outer.Read());
        using DataTable table = new();
        table.Load(_store.Sql.ExecuteReader("SELECT * FROM t"));
        Assert.Equal((2, 5), (table.Rows.Count, table.Columns.Count));
    }

    [Fact]
    public void Cached_statement_must_follow_the_schema_and_forget_its_parameters()
    {
        _store.Apply("INSERT INTO t (name) VALUES (@name)", new { name = "a" });
        Assert.Equal(5, Columns());
        _store.Batch(() => _store.Raise(() => _store.Sql.Execute("ALTER TABLE t ADD COLUMN more")));
        Assert.Equal(6, Columns());
        Assert.Throws<InvalidOperationException>(() => _store.Apply("INSERT INTO t (name) VALUES (@name)"));

        int Columns() => ((IDictionary<string, object>)_store.Sql.QuerySingle("SELECT * FROM t")).Count;
    }

    [Fact]
    public void Records_must_be_ordered_by_their_bytes_and_stay_out_of_the_digest()
    {
        _store.Apply("INSERT INTO t (id) VALUES (1)");
        SqliteStore engine = _store.Engine;
        ulong digest = engine.Digest;
        _store.Batch(() =>
        {
            Array.ForEach<byte[]>([[200], [1, 0], [1], [], [7], [2]], key => engine.Put(key, key));
            engine.Put([2], []);
            engine.Delete([7]);
            engine.Delete([8]);
            Assert.Equal(["=", "01=01", "0100=0100", "02=", "C8=C8"], Scan([], [255], 9));
        });

        Assert.Equal(["01=01", "0100=0100"], Scan([1], [2], 9));
        Assert.Equal(["01=01"], Scan([1], [2], 1));
        Assert.Equal(Array.Empty<byte>(), engine.Get([2]));
        Assert.Null(engine.Get([7]));
        Assert.Throws<InvalidOperationException>(() => engine.Put([1], []));
        _store.Reopen();
        Assert.Equal(digest, _store.Engine.Digest);

        IEnumerable<string> Scan(byte[] from, byte[] before, int limit) =>
            engine.Scan(from, before, limit).Select(record => $"{Convert.ToHexString(record.Key)}={Convert.ToHexString(record.Value)}");
    }

    public void Dispose() => _store.Dispose();

    private sealed record Item
    {
        public int Id { get; set; }

        public string? Name { get; set; }

        public decimal Price { get; set; }

        public DateTime At { get; set; }

        public double? Weight { get; set; }
    }
}
