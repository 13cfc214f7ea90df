using RaftActors.EntityFrameworkCore.Writes;
using RaftActors.Sqlite.Ado;
using RaftActors.Sqlite.Sql;
using RaftActors.Sqlite.Tests.Engine;

namespace RaftActors.Sqlite.Tests.EntityFramework;

/// <summary>What a <c>RaftDatabase</c> keeps in logs and stores. The samples must never change.</summary>
[Trait("Tier", "Quick")]
public sealed class WriteFormatSpec
{
    private const string Save =
        "AAIAAQIDAQAzSU5TRVJUIElOVE8gdCAoYSwgYikgVkFMVUVTIChAcDAsIEBwMSkgUkVUVVJOSU5HIGlkAgEDQHAwAgNAcDEDA+mb"
        + "qgIAAAAAAAD4PwEAAgECBQAABAFBAAACAQIB+f//////////AQA=";

    private const string Commit =
        "AAWsAgAAAg4AE0FMVEVSIFRBQkxFIHQgQUREIGMA0NLMhp+3//EIAQAAAAIBNFVQREFURSB0IFNFVCBjID0gZGF0ZXRpbWUoKSB8"
        + "fCByYW5kb20oKSBXSEVSRSBpZCA9ID8BAgABAdDSmrvAyaA+KwECAw==";

    // Of release 0.7.0, with SQLite 3.53.3.
    private const string CommitWithResult =
        "ACgAAAABAgAiSU5TRVJUIElOVE8gdCAoYSkgVkFMVUVTICgxLjAgLyAzKQDJ6er72qja7wj425aUq5OOsS0AAAACy6u6AQm0j+ql"
        + "PpHeAgEAOlJFUExBQ0UgSU5UTyBzcWxpdGVfc2VxdWVuY2Uocm93aWQsbmFtZSxzZXEpIFZBTFVFUyg/LD8sPykDAQABAQEBAwF0"
        + "AQEBAjhJTlNFUlQgT1IgQUJPUlQgSU5UTyAidCIoX3Jvd2lkXywiaWQiLCJhIikgVkFMVUVTKD8sPyw/KQMBAQEBAQEBAxMwLjMz"
        + "MzMzMzMzMzMzMzMzMzMy";

    // Two steps with defer_foreign_keys, and one with recursive_triggers.
    private const string CommitWithOptions =
        "AAwAAAADEgAcSU5TRVJUIElOVE8gY2hpbGQgVkFMVUVTICgxKQAAAAAAABIBHUlOU0VSVCBJTlRPIHBhcmVudCBWQUxVRVMgKDEp"
        + "AAAAAAAAIgIcSU5TRVJUIElOVE8gY2hhaW4gVkFMVUVTICgxKQAAAAAAAA==";

    private const string SaveWithSchema = "ABgAAAABAAAdSU5TRVJUIElOVE8gdCAoYSkgVkFMVUVTIChAYSkBAQJAYQMDa2V5vtIlq9VA06c=";

    [Fact]
    public void Stored_writes_with_a_result_or_a_schema_must_have_the_same_effect_with_every_library()
    {
        using TestStore store = new("CREATE TABLE t (id INTEGER PRIMARY KEY AUTOINCREMENT, a TEXT)");

        WriteRequest[] writes = Replay(store, CommitWithResult, SaveWithSchema);

        Assert.Equal("0.33333333333333332,key", store.Text("SELECT a FROM t"));
        Assert.Equal((3_053_003, 2), (writes[0].Draft!.Library, writes[0].Draft!.Rows!.Length));
        Assert.Equal(SessionOf(store).Digest.SchemaHash, writes[1].Schema);
    }

    [Fact]
    public void Stored_writes_must_have_the_same_effect_in_every_release()
    {
        using TestStore store = new("CREATE TABLE t (id INTEGER PRIMARY KEY, a, b)");

        WriteRequest[] writes = Replay(store, Save, Commit);

        Assert.Equal(
            "1 雪 1.5 1970-01-01 00:00:002949826092126892291,2 1 A,3 -7", store.Text("SELECT concat_ws(' ', id, a, b, c) FROM t"));
        Assert.Equal([(0, false, true), (300, true, false)], writes.Select(write => ((int)write.Ticket, write.KeepsLock, write.HasWaited)));
    }

    [Fact]
    public void A_stored_commit_must_run_with_the_options_of_its_steps()
    {
        using TestStore store = new("""
            CREATE TABLE parent (id PRIMARY KEY); CREATE TABLE child (id REFERENCES parent); CREATE TABLE chain (n);
            CREATE TRIGGER next AFTER INSERT ON chain WHEN new.n < 3 BEGIN INSERT INTO chain VALUES (new.n + 1); END
            """);

        Replay(store, CommitWithOptions);

        Assert.Equal("1,1,2,3", store.Text("SELECT id || '' FROM child UNION ALL SELECT n || '' FROM chain"));
    }

    [Fact]
    public void A_stored_queue_and_its_requests_must_stay_readable()
    {
        WriteQueue queue = WriteQueue.Decode(Convert.FromBase64String("AwIsAQAAAAAAAAEAAAAAAAAAAAE="));

        Assert.Equal(3, queue.Version);
        Assert.Equal<Turn>([new(300, 1), new(Turn.Shared, 1)], queue.Turns);
        Assert.Equal(new LockRequest(LockAction.Evict, new(300, 2)), Request.Decode(Convert.FromBase64String("BCwBAAAAAAAAAg==")));
    }

    [Fact]
    public void A_stored_commit_in_parts_must_stay_readable()
    {
        string[] samples =
        [
            "BSwBAAAAAAAAAQAUAQAAGElOU0VSVCBJTlRPIHQgVkE=", "BSwBAAAAAAAAAQERTFVFUyAoPykBAQADA+mbqgA=", "BgECKKwCAAAAAMurugEHAAAAAAAAAA==",
        ];
        Request[] requests = [.. samples.Select(sample => Request.Decode(Convert.FromBase64String(sample)))];
        PartRequest[] parts = [.. requests.OfType<PartRequest>()];
        WriteRequest commit = (WriteRequest)requests[^1];

        Step step = Assert.Single(PartFormat.Join(parts.Select(part => part.Bytes)));

        Assert.Equal("INSERT INTO t VALUES (?) 雪", $"{step.Sql} {step.Values.Single()}");
        Assert.Equal([(300, new Upload(1, 0)), (300, new Upload(1, 1))], parts.Select(part => ((int)part.Ticket, part.Before)));
        Assert.Equal((300L, new Upload(1, 2), 7UL), (commit.Ticket, commit.Upload!.Value, commit.Draft!.DigestChange));
        Assert.Equal(samples, requests.Select(request => Convert.ToBase64String(request.Encode())));
        Assert.Equal(new Upload(1, 2), WriteQueue.Decode(Convert.FromBase64String("AwEsAQAAAAAAAAIBAg==")).Upload);
    }

    [Fact]
    public void Any_other_bytes_must_be_rejected()
    {
        byte[] whole = Convert.FromBase64String(Commit);

        Assert.All(Enumerable.Range(0, whole.Length), length => Assert.Throws<CommandRejectedException>(
            () => Request.Decode(whole[..length])));
        Assert.Throws<CommandRejectedException>(() => Request.Decode([9, .. whole]));
    }

    private static WriteSession SessionOf(TestStore store) => (WriteSession)((StateConnection)store.Sql).Session!;

    /// <summary>Applies the samples, and checks that they are encoded to the same bytes again.</summary>
    private static WriteRequest[] Replay(TestStore store, params string[] samples)
    {
        WriteRequest[] writes = [.. samples.Select(sample => (WriteRequest)Request.Decode(Convert.FromBase64String(sample)))];
        store.Batch(() => Array.ForEach(writes, write => Assert.Null(store.Command(() =>
            Assert.Equal(Verdict.Done, write.RunOn(SessionOf(store)).Verdict)))));
        Assert.Equal(samples, writes.Select(write => Convert.ToBase64String(write.Encode())));
        return writes;
    }
}
