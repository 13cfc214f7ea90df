using System.Globalization;
using Dapper;
using Microsoft.EntityFrameworkCore;
using RaftActors.Internal.Members.FsmCaller.Stores;
using RaftActors.Sqlite.Ado;
using RaftActors.Sqlite.Native;
using RaftActors.Sqlite.Tests.Engine;
using RaftActors.Tests.Shared;

namespace RaftActors.Sqlite.Tests.EntityFramework;

/// <summary>The life of a context within a command, on a store that is called as the runtime calls it.</summary>
[Trait("Tier", "Extended")]
public sealed class CommandSpec : IDisposable
{
    private readonly TemporaryFolder _folder = new();
    private readonly Librarian _machine = new();
    private readonly TestDisk _disk;
    private readonly SqliteStore _store;

    public CommandSpec()
    {
        _disk = new(_folder.Path, isRecorded: false);
        _store = new(_folder.Path, (StateConnection)_machine.Sql, TestStore.Options with { MaxCommandSteps = 5_000_000 });
        _store.BeginBatch();
        _store.BeginVersionRaise(new(new Term(1), new LogIndex(1)), default);
        _machine.OnVersionRaised(0, 1);
        _store.EndCommand(keepChanges: true);
    }

    private Library Db => _machine.Context;

    private string Authors => string.Join(',', _machine.Sql.Query<string>("SELECT Name FROM Authors ORDER BY Name"));

    public void Dispose()
    {
        _store.Dispose();
        _disk.Dispose();
        _folder.Dispose();
    }

    [Fact]
    public void Keys_must_depend_on_the_stream_and_the_entry_alone()
    {
        // These are in replicated states, so no release may compute others.
        Assert.Equal("f9681ffd-7b10-4f5f-9f6b-845d3759aab9 6747e6b7-bd58-4b50-af04-55b7f7ffc878", Keys(stream: 7, index: 2));
        Assert.Equal(Keys(stream: 7, index: 2), Keys(stream: 7, index: 2));
        Assert.Equal(6, $"{Keys(7, 2)} {Keys(8, 2)} {Keys(7, 3)}".Split(' ').Distinct().Count());
        Assert.True(_store.HasRaiseUsedEntry);

        string Keys(uint stream, long index)
        {
            ((IGeneratesKeys)_machine).Stream = new StreamId(stream);
            string keys = "";
            Apply(() => keys = $"{Db.Add(new Genre()).Entity.Id} {Db.Add(new Genre()).Entity.Id}", keep: false, index);
            return keys;
        }
    }

    [Fact]
    public void Rows_with_text_keys_must_be_inserted_in_ordinal_order()
    {
        Apply(() => Save([.. "b A a B".Split(' ').Select(id => new Genre { Id = id })]));

        Assert.Equal(["crime", "poetry", "A", "B", "a", "b"], _machine.Sql.Query<string>("SELECT Id FROM Genres ORDER BY rowid"));
    }

    [Fact]
    public void Decimals_must_not_depend_on_the_culture()
    {
        CultureInfo before = CultureInfo.CurrentCulture, german = (CultureInfo)CultureInfo.InvariantCulture.Clone();
        (german.NumberFormat.NumberDecimalSeparator, german.NumberFormat.NumberGroupSeparator) = (",", ".");
        CultureInfo.CurrentCulture = german;
        try
        {
            Assert.Equal(
                ["1.25", "2.5", "10", "x"],
                _machine.Sql.Query<string>("SELECT value FROM json_each('[\"x\",\"10\",\"1.25\",\"2.5\"]') ORDER BY 1 COLLATE EF_DECIMAL"));
            Assert.Equal("21.49", _machine.Sql.ExecuteScalar<string>("SELECT ef_add('1.5', 19.99)"));
        }
        finally
        {
            CultureInfo.CurrentCulture = before;
        }
    }

    [Fact]
    public void Pattern_of_a_client_must_neither_hang_nor_fail_the_command()
    {
        Assert.Null(Apply(() => Assert.Equal(0, _machine.Sql.ExecuteScalar<long>($"SELECT '{new string('a', 99)}!' REGEXP '^(a+)+$'"))));
        Assert.Equal("SQLite Error 1: 'invalid regular expression'.", Apply(() => _machine.Sql.Execute("SELECT 'a' REGEXP '('")));
    }

    [Fact]
    public void Unsaved_change_and_open_transaction_must_fail_the_command_and_reach_no_other()
    {
        CommandAbortedException unsaved = Assert.Throws<CommandAbortedException>(() => Apply(() =>
        {
            Save(new Author { Name = "saved" });
            Db.Add(new Author { Name = "forgotten" });
        }));
        CommandAbortedException open = Assert.Throws<CommandAbortedException>(() => Apply(() =>
        {
            Db.Database.BeginTransaction();
            Save(new Author { Name = "uncommitted" });
        }));
        Apply(() => Db.Add(new Author { Name = "rejected" }), keep: false);
        Library? earlier = null;
        Apply(() =>
        {
            using Library db = earlier = Db;
            Save(new Author { Name = "next" });
        });

        Assert.Contains("a change to Author unsaved. Call SaveChanges", unsaved.Message, StringComparison.Ordinal);
        Assert.Contains("transaction open", open.Message, StringComparison.Ordinal);
        Assert.Equal("next", Authors);
        Assert.NotSame(earlier, Db);
    }

    [Fact]
    public async Task Interrupted_command_must_keep_only_what_earlier_ones_have_committed()
    {
        Apply(() =>
        {
            using (Db.Database.BeginTransaction())
            {
                Save(new Author { Name = "undone" });
            }

            Save(new Author { Name = "kept", Books = { new() { Title = "kept" } } });
        });
        ulong digest = _store.Digest;

        Assert.Throws<CommandAbortedException>(() => Apply(() =>
        {
            using IDisposable transaction = Db.Database.BeginTransaction();
            Db.Database.ExecuteSqlRaw("WITH n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n) UPDATE Books SET Id = (SELECT max(i) FROM n)");
        }));
        _store.CommitBatch();

        Assert.Equal(("kept", digest), (Authors, _store.Digest));

        // A copy checks the sums against the rows, and the index and the constraint that use EF Core's functions.
        await _store.ExportAsync(Stream.Null, CancellationToken.None);
    }

    [Fact]
    public void Full_disk_must_stop_the_member_although_EF_Core_wraps_it()
    {
        _disk.Before = static step => step.Call == DiskCall.Write ? ResultCodes.Full : 0;
        _store.BeginVersionRaise(new(new Term(1), new LogIndex(2)), default);

        DbUpdateException wrapped = Assert.Throws<DbUpdateException>(
            () => Save(new Author { Name = "a", Books = { new() { Title = new string('x', 40_000_000) } } }));

        Assert.Null(_store.RejectionFor(wrapped));
        Assert.NotNull(_store.Failure);
    }

    [Fact]
    public void What_only_a_raise_may_do_must_be_refused_with_the_remedy()
    {
        Assert.Contains("Propose a command", Assert.Throws<DbUpdateException>(() => Save(new Genre())).InnerException!.Message);
        Assert.Contains("Migrations", Assert.Throws<InvalidOperationException>(() => Db.Database.Migrate()).Message);
        Assert.Throws<NotSupportedException>(() => Db.Database.EnsureDeleted());
        Assert.False(Db.Database.EnsureCreated());
    }

    private void Save(params object[] entities)
    {
        Db.AddRange(entities);
        Db.SaveChanges();
    }

    /// <summary>Returns the reason if it is rejected.</summary>
    private string? Apply(Action handler, bool keep = true, long index = 2)
    {
        _store.BeginCommand(new(new Term(1), new LogIndex(index)), TestStore.Now);
        bool hasReturned = false;
        try
        {
            handler();
            hasReturned = true;
            return null;
        }
        catch (Exception e) when (_store.RejectionFor(e) is { } reason)
        {
            return reason;
        }
        finally
        {
            _store.EndCommand(keep && hasReturned);
        }
    }
}
