using RaftActors.Sqlite.Clients;
using RaftActors.Sqlite.Tests.Engine;
using RaftActors.Tests.Shared;

namespace RaftActors.Sqlite.Tests.Queries;

[Trait("Tier", "Quick")]
public sealed class ClientViewsSpec : IDisposable
{
    private const string LargeWrite = "UPDATE t SET v = randomblob(400000) WHERE id = 1";

    private readonly TestStore _store = new(
        "CREATE TABLE t (id INTEGER PRIMARY KEY, v); INSERT INTO t VALUES (1, 0), (2, 0)",
        TestStore.Options with { CheckpointFrames = 64, FramesUnderClients = 4096, LongestRead = TimeSpan.FromHours(1) });

    private ClientViews Views => _store.Engine.Clients!;

    [Fact]
    public async Task Wal_must_stay_bounded_under_short_reads_that_always_overlap()
    {
        ClientView? open = Views.TryRent();
        for (int i = 0; i < 30; i++)
        {
            _store.Apply(LargeWrite);
            ClientView? next = Views.TryRent();
            open!.Return();
            await Poll.UntilAsync(() =>
            {
                _store.Apply("UPDATE t SET v = v + 1 WHERE id = 2");
                return (next ??= Views.TryRent()) is not null;
            });
            open = next;
            Assert.InRange(new FileInfo($"{_store.File}-wal").Length, 0, 5_000_000);
        }

        open!.Return();
    }

    public void Dispose() => _store.Dispose();
}
