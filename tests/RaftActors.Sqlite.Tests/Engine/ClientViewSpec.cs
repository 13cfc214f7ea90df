using System.Data.Common;
using Dapper;
using RaftActors.Sqlite.Ado;
using RaftActors.Sqlite.Clients;
using RaftActors.Sqlite.Files;
using RaftActors.Sqlite.Sql;
using RaftActors.Tests.Shared;

namespace RaftActors.Sqlite.Tests.Engine;

/// <summary>The views and drafts that a replicated context uses on its own threads.</summary>
[Trait("Tier", "Quick")]
public sealed class ClientViewSpec
{
    private const string Schema = """
        CREATE TABLE rows (id INTEGER PRIMARY KEY, number INTEGER, filler BLOB); CREATE INDEX by_number ON rows (number);
        WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n LIMIT 300) INSERT INTO rows SELECT i, 0, zeroblob(1500) FROM n
        """;

    private const string Summary =
        "SELECT count(*) || ' ' || sum(number) || ' ' || sum(id * number) || ' ' || sum(length(filler)) FROM rows";

    private static readonly StoreOptions OnDisk = TestStore.Options with { Vfs = null };

    [Theory]
    [Trait("Tier", "Full")]
    [InlineData(16, 10)]
    [InlineData(100_000, 10)]
    [InlineData(16, 1000)]
    [InlineData(100_000, 1000)]
    public async Task A_draft_must_see_exactly_the_state_of_its_view_beside_commits_and_checkpoints(int checkpointFrames, int cachePages)
    {
        Random random = new(TestSeed.Fresh());
        using TestStore store = new(Schema, OnDisk with { CheckpointFrames = checkpointFrames, DraftCachePages = cachePages });
        Task writer = Task.Run(() =>
        {
            for (int i = 0; i < 500; i++)
            {
                var change = new { Rest = random.Next(20), Size = random.Next(6000) };
                Assert.Null(store.Apply("UPDATE rows SET number = number + 1, filler = zeroblob(@Size) WHERE id % 20 = @Rest", change));
            }
        });

        do
        {
            ClientView view = store.Engine.Views!.TryRent(isForDraft: true)!;
            DbConnection draft = Over(view.TryBeginDraft()!), pinned = Over(view.Session);
            Assert.Equal(pinned.ExecuteScalar<string>(Summary), draft.ExecuteScalar<string>(Summary));
            Assert.Equal(300, draft.Execute("UPDATE rows SET number = -1, filler = zeroblob(1000)"));
            Assert.Equal("300 -300 -45150 300000", draft.ExecuteScalar<string>(Summary));
            view.Return();
        }
        while (!writer.IsCompleted);

        await writer;
        Assert.Equal("7500", store.Text("SELECT sum(number) FROM rows"));
        Assert.Empty(Directory.GetFiles(store.Folder, "*draft*"));
    }

    [Theory]
    [InlineData("INSERT INTO rows SELECT id + 300, 1, filler FROM rows; INSERT INTO words VALUES ('new')", true)]
    [InlineData("DELETE FROM rows WHERE id > 2; DELETE FROM words", true)]
    [InlineData("ANALYZE", false)]
    [InlineData("DROP INDEX by_number", false)]
    public void A_draft_must_move_on_to_a_later_state_unless_the_schema_or_its_statistics_have_changed(string change, bool isKept)
    {
        const string Content = $"SELECT ({Summary}) || (SELECT count(*) FROM words ('old OR new OR own'))";
        const string Words = "CREATE VIRTUAL TABLE words USING fts5 (text); INSERT INTO words VALUES ('old')";
        using TestStore store = new($"{Schema}; {Words}; ANALYZE; DELETE FROM rows WHERE id = 1", OnDisk);
        ClientView view = store.Engine.Views!.TryRent(isForDraft: true)!;
        Draft first = view.TryBeginDraft()!;
        Over(first).Execute("UPDATE rows SET number = 7; INSERT INTO words VALUES ('own')");
        Assert.True(view.TryEndTransaction(keepChanges: true));
        Assert.NotEqual(store.Text(Content), Over(first).ExecuteScalar<string>(Content));
        view.Return();

        store.Batch(() => store.Raise(() => store.Sql.Execute(change)));
        store.Engine.Views!.TryRent()!.Return();
        Draft next = store.Engine.Views!.TryRent(isForDraft: true)!.TryBeginDraft()!;

        Assert.Equal(isKept, next == first);
        Assert.Equal(store.Text(Content), Over(next).ExecuteScalar<string>(Content));
        Assert.Equal(store.Engine.Digest, next.Digest.Value);
    }

    [Fact]
    public void A_reader_that_is_never_closed_must_be_ended_before_the_WAL_fills_the_disk()
    {
        using TestStore store = new(Schema, OnDisk with { CheckpointFrames = 16, FramesUnderClients = 1000, LongestRead = TimeSpan.Zero });
        ClientView view = store.Engine.Views!.TryRent()!;
        using IEnumerator<long> forgotten = Over(view.Session).Query<long>("SELECT id FROM rows", buffered: false).GetEnumerator();
        Assert.True(forgotten.MoveNext());

        for (int i = 0; i < 3; i++)
        {
            store.Apply("UPDATE rows SET filler = randomblob(1500)");
        }

        Assert.True(forgotten.MoveNext());
        for (int i = 0; i < 10; i++)
        {
            store.Apply("UPDATE rows SET filler = randomblob(1500)");
        }

        Assert.Contains("too much was written", view.WhyClosed, StringComparison.Ordinal);
        Assert.Throws<InvalidOperationException>(() => forgotten.MoveNext());
        Assert.Null(store.Engine.BeginPurge());
        store.Engine.RunPurge();
        Assert.Null(store.Engine.EndPurge());
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task The_WAL_must_stay_bounded_under_short_reads_that_always_overlap(bool writesDuringGaps)
    {
        using TestStore store = new(
            Schema, OnDisk with { CheckpointFrames = 64, FramesUnderClients = 4096, LongestRead = TimeSpan.FromHours(1) });
        ViewPool views = store.Engine.Views!;
        ClientView? open = views.TryRent();
        for (int i = 0; i < 30; i++)
        {
            store.Apply("UPDATE rows SET filler = randomblob(400000) WHERE id = 1");
            ClientView? next = views.TryRent();
            open!.Return();
            await Poll.UntilAsync(() =>
            {
                _ = writesDuringGaps ? store.Apply("UPDATE rows SET number = number + 1 WHERE id = 2") : null;
                return (next ??= views.TryRent()) is not null;
            });
            open = next;
            Assert.InRange(new FileInfo($"{store.File}-wal").Length, 0, 5_000_000);
        }
    }

    [Fact]
    public async Task Replacing_the_state_must_interrupt_a_draft_and_end_its_pool()
    {
        using TestStore store = new(Schema, OnDisk);
        ViewPool views = store.Engine.Views!;
        DbConnection draft = Over(views.TryRent()!.TryBeginDraft()!);
        draft.Execute("INSERT INTO rows (filler) VALUES (zeroblob(100000))");
        Task endless = Task.Run(() => draft.Execute("WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT 1 FROM n) SELECT count(*) FROM n"));

        await store.ImportAsync(await store.ExportAsync());

        await Assert.ThrowsAsync<InvalidOperationException>(() => endless);
        Assert.Null(views.TryRent());
        Assert.Equal(300, Over(store.Engine.Views!.TryRent()!.Session).ExecuteScalar<long>("SELECT count(*) FROM rows"));
    }

    private static StateConnection Over(Session session) => new() { Session = session };
}
