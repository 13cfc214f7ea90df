using Microsoft.Data.Sqlite;
using RaftActors.Persistence.Format;

namespace RaftActors.Persistence.Tests.Store;

/// <summary>Logs, stores and older nodes keep these bytes, so they must never change.</summary>
[Trait("Tier", "Quick")]
public sealed class FormatSpec
{
    // "diary" writes two tagged events and one in a blob, deletes the first, saves two snapshots and deletes one. Then a sweep.
    private const string Writes =
        "07054D00030102030105646961727901000000000000000103004B0301190105677265656E05000000000000000177016109016D0001010219010567"
        + "7265656E05000000000000000177016109016D00010203120005000000000000000177016109016D4D03020564696172790103056469617279010500"
        + "00000000000009017300010703056469617279020600000000000000090173000108040564696172790001000906";

    // An import of event 4 of "old" at offset 100, of which 1 to 3 are deleted. Each is a command.
    private static readonly string[] Import =
        ["01090373716C00", "020764036F6C6404130005000000000000000177016109016D00010408036F6C6403", "01090078"];

    // What these commands leave in the store, table by table.
    private const string Rows = """
        120,''
        1,'diary',3,1,0,X'0100000000000000',X'020202'
        2,'old',4,3,0,X'',X'046401'
        2,1,2,X'0105677265656E05000000000000000177016109016D000102'
        3,1,3,X'0005000000000000000177016109016D4D03'
        100,2,4,X'0005000000000000000177016109016D000104'
        'green',2
        'diary',2,6,0,X'090173000108'
        77,0,X'010203'
        """;

    private static readonly (Request Request, string Bytes, string Answer)[] Reads =
    [
        (new Request.Status(), "01", "7800"),
        (new Request.Highest("diary"), "02056469617279", "03"),
        (new Request.EventsOfId("diary", new(0, 9, 0, 1000)), "03056469617279000900E807",
            "7803030102020002190105677265656E05000000000000000177016109016D000102030003120005000000000000000177016109016D4D03"),
        (new Request.EventsInOrder("green", new(0, 200, 0, 1000)), "040105677265656E00C80100E807",
            "78787800010205646961727902190105677265656E05000000000000000177016109016D000102"),
        (new Request.Ids(new(0, 9, 0, 1000)), "05000900E807", "78020200020564696172790301036F6C640403"),
        (new Request.CountBack(null, 200, 1), "0600C80101", "0300"),
        (new Request.Snapshot(new("diary", 0, 9, 0, 9)), "0705646961727900090009", "01056469617279020600000000000000090173000108"),
        (new Request.NextSnapshots("", 0, 1000), "080000E807", "01056469617279020600000000000000090173000108"),
        (new Request.Parts(77, 0, 1), "094D0001", "010203"),
        (new Request.Usage("", true, "diary", 0, 1), "0A00010564696172790001", "020564696172790301020105036F6C64040301000100"),
    ];

    [Fact]
    public void Frozen_commands_must_give_the_frozen_state_and_answers()
    {
        using LocalJournal journal = new();
        foreach (string command in (string[])[Writes, .. Import])
        {
            Operation[] operations = Operation.Decode(Convert.FromHexString(command));
            Assert.Equal(command, Convert.ToHexString(LocalJournal.Command(operations)));
            journal.Do(operations);
        }

        Assert.All(Reads, read => Assert.Equal(
            (read.Bytes, read.Answer), (Convert.ToHexString(read.Request.Encode()), Convert.ToHexString(journal.Ask(read.Request)))));
        Assert.Equal(Rows.Split('\n', StringSplitOptions.TrimEntries), RowsOf(journal.FileOf(journal.Leader)));
        Assert.Equal("0200000207", Convert.ToHexString(Outcome.Encode([default, new(OutcomeKind.StaleWriter, 7)])));
    }

    [Fact]
    public void The_frozen_start_of_an_import_must_mark_an_empty_journal()
    {
        const string Begin = "010A0373716C";
        using LocalJournal journal = new();
        Operation[] operations = Operation.Decode(Convert.FromHexString(Begin));

        journal.Do(operations);

        Assert.Equal(Begin, Convert.ToHexString(LocalJournal.Command(operations)));
        Assert.Equal("000373716C", Convert.ToHexString(journal.Ask(new Request.Status())));
    }

    [Fact]
    public void Repairs_must_keep_their_bytes()
    {
        Payload payload = new(9, "m", Content.Of([7]));
        (Repair Repair, string Bytes)[] repairs =
        [
            (new Repair.Upload(77, 2, new byte[] { 1 }), "014D020101"),
            (new Repair.OfEvent("a", 3, [0xAB], payload, "v"), "0201610301AB0109016D0001070176"),
            (new Repair.OfSnapshot("a", 3, [0xAB], null), "0301610301AB00"),
            (new Repair.RaiseHighest([new("a", 5, 0)]), "040101610500"),
        ];

        Assert.All(repairs, sample => Assert.Equal(sample.Bytes, Convert.ToHexString(sample.Repair.Encode())));
        Assert.All(repairs, sample => Assert.Equal(sample.Repair.Encode(), Repair.Decode(sample.Repair.Encode()).Encode()));
    }

    private static IEnumerable<string> RowsOf(string file)
    {
        using SqliteConnection store = new($"Data Source={file};Mode=ReadOnly;Pooling=false");
        store.Open();
        using SqliteCommand select = store.CreateCommand();
        select.CommandText = """
            SELECT * FROM journal; SELECT * FROM entities; SELECT * FROM events; SELECT * FROM tags; SELECT * FROM snapshots;
            SELECT * FROM parts
            """;
        using SqliteDataReader rows = select.ExecuteReader();
        do
        {
            while (rows.Read())
            {
                yield return string.Join(',', Enumerable.Range(0, rows.FieldCount).Select(column => rows[column] switch
                {
                    byte[] bytes => $"X'{Convert.ToHexString(bytes)}'",
                    string text => $"'{text}'",
                    var number => $"{number}",
                }));
            }
        }
        while (rows.NextResult());
    }
}
