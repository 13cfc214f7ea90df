using System.Text;
using RaftActors.Sqlite.Native;
using static RaftActors.Sqlite.Native.Sqlite3;

namespace RaftActors.Sqlite.Digests;

/// <summary>A table, and the sum of the hashes of its rows. Generated columns and an unnamed rowid do not count.</summary>
internal sealed class TableSum
{
    /// <summary>The runtime's records have blobs as keys. Under a text as key, the table holds the sum of the table of that name.</summary>
    public const string Records = "_raft";

    /// <summary>Of the three names of a rowid, the one that a column is least likely to hide.</summary>
    public const string Rowid = "_rowid_";

    // SQLite's one constant NULL, which it returns wherever a value does not exist.
    private static readonly nint Absent = sqlite3_column_value(0, 0);

    private readonly (int Index, string Name, string? Default)[] _columns;
    private readonly bool _hidesRowid;

    public TableSum(Database db, string name, bool hasRowid)
    {
        Name = name;
        HasRowid = hasRowid;
        Seed = SeedOf(Encoding.UTF8.GetBytes(name));
        List<object[]> all = db.Query($"PRAGMA main.table_xinfo({Database.Quote(name)})");
        _columns =
        [
            .. from column in all
               where column[6] is 0L
               select ((int)(long)column[0], (string)column[1], column[4] as string),
        ];
        _hidesRowid = all.Exists(static column => Rowid.Equals((string)column[1], StringComparison.OrdinalIgnoreCase));
        Key = hasRowid ? KeyBesideRowid(all) : KeyWithoutRowid(db);
    }

    public string Name { get; }

    public ulong Seed { get; }

    /// <summary>The columns that are not generated.</summary>
    public IReadOnlyList<(int Index, string Name, string? Default)> Columns => _columns;

    /// <summary>The columns of the primary key, or all if there is none, each with the SQL by which it is compared.</summary>
    public IReadOnlyList<(int Index, string Operand)> Key { get; }

    public bool HasRowid { get; }

    /// <summary>It holds the content of a virtual table, and only that may write to it.</summary>
    public bool IsShadow { get; init; }

    /// <summary>Whether a <see cref="RowChange"/> can repeat the change that the hook has just seen.</summary>
    public bool AcceptsRowChanges => !IsShadow && !_hidesRowid && !IsStale;

    public ulong Sum { get; set; }

    /// <summary>What the database holds as <see cref="Sum"/>.</summary>
    public ulong Stored { get; set; }

    /// <summary>The sum is unknown until the end of the command or version raise, which then reads the table.</summary>
    public bool IsStale { get; set; }

    public static ulong SeedOf(ReadOnlySpan<byte> name) => RowHash.Add(0, name);

    /// <summary>The sums by the names of their tables. A table that has none has the sum 0.</summary>
    public static Dictionary<string, ulong> ReadStored(Database db) =>
        db.Query($"SELECT key, value FROM {Records} WHERE key < x''")
            .Where(static row => row is [string, long])
            .ToDictionary(static row => (string)row[0], static row => (ulong)(long)row[1], StringComparer.Ordinal);

    /// <summary>True if every row has the hash that it had in that earlier form of the table.</summary>
    public bool HashesLike(TableSum earlier) =>
        _columns.AsSpan().StartsWith(earlier._columns) && _columns.Skip(earlier._columns.Length).All(static c => c.Default is null);

    /// <summary>Within the pre-update hook, the hash of the row before or after the change. Null if memory has run out.</summary>
    public unsafe ulong? HashOfChanged(nint db, bool isNew, ref long growth)
    {
        ulong hash = Seed;
        for (int i = 0; i < _columns.Length; i++)
        {
            nint value;
            int column = _columns[i].Index;
            if ((isNew ? sqlite3_preupdate_new(db, column, &value) : sqlite3_preupdate_old(db, column, &value)) != ResultCodes.Ok)
            {
                return null;
            }

            // "INSERT INTO a SELECT * FROM b" copies rows as they are stored, so those that are older than a column lack its default.
            IsStale |= value == Absent && _columns[i].Default is not null;
            hash = RowHash.Add(hash, i, value);
            int bytes = sqlite3_value_type(value) is Text or Blob ? sqlite3_value_bytes(value) : 0;
            growth += isNew ? bytes : -bytes;
        }

        return hash;
    }

    /// <summary>Reads the whole table.</summary>
    public ulong Compute(Database db)
    {
        string columns = string.Join(", ", _columns.Select(static column => Database.Quote(column.Name)));
        string filter = Name == Records ? "WHERE key >= x''" : "NOT INDEXED";
        nint rows = db.Prepare($"SELECT {columns} FROM main.{Database.Quote(Name)} {filter}");
        try
        {
            ulong sum = 0;
            while (db.Step(rows))
            {
                ulong hash = Seed;
                for (int i = 0; i < _columns.Length; i++)
                {
                    hash = RowHash.Add(hash, i, sqlite3_column_value(rows, i));
                }

                sum += hash;
            }

            return sum;
        }
        finally
        {
            _ = sqlite3_finalize(rows);
        }
    }

    private (int Index, string Operand)[] KeyBesideRowid(List<object[]> columnInfo)
    {
        var primaryKey = Array.FindAll(_columns, column => columnInfo[column.Index][5] is not 0L);
        return Array.ConvertAll(primaryKey is [] ? _columns : primaryKey, static column => (column.Index, Database.Quote(column.Name)));
    }

    // The key may have another collation than its column, and is unique only under its own.
    private (int Index, string Operand)[] KeyWithoutRowid(Database db) =>
    [
        .. from part in db.Query($"PRAGMA main.index_xinfo({Database.Quote(Name)})")
           where part[5] is 1L
           select ((int)(long)part[1], $"{Database.Quote((string)part[2])} COLLATE {Database.Quote((string)part[4])}"),
    ];
}
