using System.Globalization;
using Dapper;

namespace RaftActors.Sqlite.Tests.Engine;

/// <summary>The SQL functions and the collation of EF Core, which every store has because stored schemas name them.</summary>
[Trait("Tier", "Quick")]
public sealed class EfFunctionSpec : IDisposable
{
    private readonly TestStore _store = new("""
        CREATE TABLE books (price TEXT COLLATE EF_DECIMAL CHECK (ef_compare(price, '0') >= 0));
        CREATE INDEX by_price ON books (price)
        """);

    [Fact]
    public async Task Index_and_check_that_use_them_must_hold_after_a_restart_and_in_a_copy()
    {
        _store.Apply("INSERT INTO books VALUES ('10.0'), ('9.5')");
        _store.Reopen();
        using TestStore copy = new();

        await copy.ImportAsync(await _store.ExportAsync());

        Assert.Contains("CHECK", copy.Apply("INSERT INTO books VALUES ('-1.0')"));
        Assert.Equal("9.5,10.0", copy.Text("SELECT price FROM books ORDER BY price"));
    }

    [Fact]
    public void Decimals_must_not_depend_on_the_culture()
    {
        CultureInfo before = CultureInfo.CurrentCulture;
        CultureInfo german = (CultureInfo)CultureInfo.InvariantCulture.Clone();
        german.NumberFormat.NumberDecimalSeparator = ",";
        german.NumberFormat.NumberGroupSeparator = ".";
        CultureInfo.CurrentCulture = german;
        try
        {
            const string Sorted = """SELECT value FROM json_each('["x","10","1.25","2.5"]') ORDER BY 1 COLLATE EF_DECIMAL""";
            Assert.Equal("1.25,2.5,10,x", _store.Text(Sorted));
            Assert.Equal("21.49", _store.Text("SELECT ef_add('1.5', 19.99)"));
        }
        finally
        {
            CultureInfo.CurrentCulture = before;
        }
    }

    [Fact]
    public void Pattern_of_a_client_must_neither_hang_nor_fail_the_command()
    {
        string backtracking = $"SELECT '{new string('a', 99)}!' REGEXP '^(a+)+$'";

        _store.Batch(() => Assert.Null(_store.Command(() => Assert.Equal(0, _store.Sql.ExecuteScalar<long>(backtracking)))));
        Assert.Equal("SQLite Error 1: 'invalid regular expression'.", _store.Apply("SELECT 'a' REGEXP '('"));
    }

    public void Dispose() => _store.Dispose();
}
