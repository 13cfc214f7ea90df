using System.Collections.Immutable;
using Akka.Actor;
using RaftActors.Internal.Members;
using RaftActors.Internal.Operations.Backup;
using RaftActors.Tests.Support;
using static RaftActors.Tests.Operations.Backup.BackupSite;

namespace RaftActors.Tests.Operations.Backup;

/// <summary>Backups that combine streams from several sources, some of which fail.</summary>
[Trait("Tier", "Quick")]
public sealed class ClusterBackupSpec
{
    // Stream 100 of catalog "c" with one entry, and an end record with a missing stream 101 and a deleted stream 102.
    private const string Sample =
        "52414654424B5550010000000100000068000000F86CE5B4000000000000000000000000000000006400000000000000000000000000000001000000"
        + "00000000010000000000000000000000000000000000000000000000000000000000000029000000000000000000000003000000632F6164000000C7"
        + "0000000100000063106C6FD7020000002900000051593BD9010000000900000001000000000000000100000000000000010000005CFB9D7E00000000"
        + "01000000616CAFCBE1040000004A000000199D979C7B226D697373696E67223A5B7B226964223A3130312C226E616D65223A22632F62222C22726561"
        + "736F6E223A226E6F2071756F72756D227D5D2C2264656C65746564223A5B3130325D7DD8677649";

    [Fact]
    public async Task Catalogs_and_gaps_must_have_their_frozen_bytes_and_a_discarded_stream_must_leave_none()
    {
        await using BackupSite site = new();
        EntryBatch entry = EntryBatch.Create(new Term(1), new LogIndex(1), [new ProposedEntry(EntryKind.Normal, "a"u8.ToArray())]);
        StreamBackup stream = new()
        {
            Id = new StreamId(100),
            Name = "c/a",
            Catalog = new CatalogKey("c", 100, 199),
            Term = entry.Term,
            LastIndex = entry.LastIndex,
            Bytes = entry.Encoded.Length,
            TakenAt = DateTimeOffset.UnixEpoch,
        };
        MissingStream missing = new(new StreamId(101), "c/b", "no quorum");

        await Assert.ThrowsAsync<BackupException>(() => BackupFile.SaveAsync(site.File, async (to, token) =>
        {
            BackupWriter writer = new(to, token);
            await writer.BeginStreamAsync(stream);
            await writer.DiscardStreamAsync();
            await writer.BeginStreamAsync(stream);
            await writer.WriteEntriesAsync(entry);
            await writer.BeginStreamAsync(stream with { Id = missing.Id });
            await writer.WriteEntriesAsync(entry);
            await writer.DiscardStreamAsync();
            await writer.EndAsync(new BackupGaps([missing], [new StreamId(102)]));
        }, null, default));

        Assert.Equal(Sample, Convert.ToHexString(await File.ReadAllBytesAsync(site.File)));
        BackupException incomplete = await Assert.ThrowsAsync<BackupException>(() => RaftBackup.VerifyAsync(site.File));
        Assert.Equal((stream, missing), (Assert.Single(incomplete.Streams), incomplete.Missing[0]));

        // The file lacks the catalog too, which a program without RaftActors.Hosting must notice as well.
        Assert.Equal(["c/b", "c"], incomplete.Missing.Select(m => m.Name));
    }

    [Fact]
    public async Task A_stream_that_stops_while_it_is_copied_must_be_named_and_the_others_be_written()
    {
        await using BackupSite site = new();
        (ActorSystem system, RaftStream large) = (await site.ClusterAsync(Voters(1), () => new Ledger(true)))[0];
        await WriteAsync(await StartAsync(system, Voters(1), () => new Ledger(true), new StreamId(8)), "small");
        for (int i = 0; i < 4; i++)
        {
            await WriteAsync(large, new string('x', 3 << 20));
        }

        Inline stop = new(progress =>
        {
            if (progress.Stream.Id == large.Id && progress.Bytes == 0)
            {
                RaftStreams.Get(system).StopStreamAsync(large.Id).GetAwaiter().GetResult();
            }
        });

        BackupException incomplete = await Assert.ThrowsAsync<BackupException>(() => RaftBackup.WriteAsync(system, site.File, null, stop));

        Assert.Equal("ledger", Assert.Single(incomplete.Missing).Name);
        ActorSystem restored = site.Node(2);
        await RaftBackup.RestoreAsync(restored, [site.File], new RestoreOptions { Members = Voters(2), AllowIncomplete = true });
        Assert.Equal(["small@3"], await ReadAsync(await StartAsync(restored, Voters(2), () => new Ledger(true), new StreamId(8))));
    }

    [Fact]
    public async Task A_node_that_is_not_among_the_members_of_a_stream_must_get_no_copy()
    {
        await using BackupSite site = new();
        await RaftBackup.WriteAsync((await site.ClusterAsync(Voters(1), () => new Ledger(true)))[0].System, site.File);
        RestoreOptions options = new()
        {
            Members = Voters(2, 3),
            StreamMembers = new Dictionary<StreamId, ImmutableArray<Member>> { [BackupSite.Stream] = Voters(3) },
        };

        Assert.Empty(await RaftBackup.RestoreAsync(site.Node(2), [site.File], options));
        ActorSystem member = site.Node(3);
        Assert.Single(await RaftBackup.RestoreAsync(member, [site.File], options));
        RaftStream stream = await StartAsync(member, Voters(2, 3), () => new Ledger(true));
        Assert.Equal("voters 3", (await stream.GetStatusAsync()).Membership.ToString());
    }
}
