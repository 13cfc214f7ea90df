using Akka.Actor;
using RaftActors.Administration;
using RaftActors.Internal.Operations.Backup;
using static RaftActors.Tests.Operations.Backup.BackupSite;

namespace RaftActors.Tests.Operations.Backup;

/// <summary>Backups are read for good, so the bytes in this file never change.</summary>
[Trait("Tier", "Quick")]
public sealed class BackupFormatSpec
{
    // Version 1. Stream 7: a snapshot with a session that has applied "once", then the entry "tail". Stream 8: a log without a snapshot.
    private static readonly byte[] Sample = Convert.FromHexString(
        "52414654424B555001000000010000005E0000003CDBE14E699E0431A32FFA4EAC63E3AF5059183F07000000B8909A00E80F80AEA201000001000000"
        + "000000000500000000000000010000000000000004000000000000009C000000000000002C0000000000000003000000060000006C65646765722B75"
        + "85E1020000002C000000B9F1BFFD010000000C0000000100000000000000050000000000000001000000719D312900000000040000007461696C4428"
        + "4AC7030000009C000000C47AAE6D010000008D000000010000007400000001000000F70000000000000001000000030000000000000060EA00000000"
        + "0000F7000000000000000400000000000000010000000001000000000100010000000000000001000000010000000000000001000000000000000400"
        + "000000000000000000000C0000006170706C696564206174203402000000090000000300000000000000006F6E636540330AD3D048A8010000005800"
        + "00005C4A4CCD699E0431A32FFA4EAC63E3AF5059183F080000007D052400291080AEA201000001000000000000000300000000000000000000000000"
        + "0000000000000000000000000000000000008D0000000000000003000000000000006128AB48020000002C00000099B02956010000000C0000000100"
        + "000000000000010000000000000001000000479C418E04000000040000007D05240081666E2002000000360000005F7B443201000000160000000100"
        + "000000000000020000000000000001000000BFD3B0FA040000000E00000000000000560300000000000000004273EEE2020000002B000000332C271A"
        + "010000000B0000000100000000000000030000000000000001000000951DC12100000000030000006C6F67E9D9149A04000000000000006934A39669"
        + "34A396");

    [Fact]
    public async Task The_frozen_sample_must_restore_with_its_session_and_a_fixed_identity()
    {
        await using BackupSite site = new();
        await File.WriteAllBytesAsync(site.File, Sample);

        (ActorSystem system, RaftStream first) = (await site.ClusterAsync(Voters(1), () => new Ledger(true), new RestoreOptions()))[0];

        await WriteAsync(first, "once", new SessionSerial(3, 1));
        Assert.Equal(["once@3", "tail@3"], await ReadAsync(first));
        Assert.Equal(["log@3"], await ReadAsync(await StartAsync(system, Voters(1), () => new Ledger(false), new StreamId(8))));
        Assert.Equal("811bf5", (await first.GetStatusAsync()).Identity.ToString());
    }

    [Fact]
    public async Task The_writer_must_produce_the_frozen_sample()
    {
        await using BackupSite site = new();

        await BackupFile.SaveAsync(site.File, async (to, token) =>
        {
            BackupWriter writer = new(to, token);
            BackupReader reader = new(new MemoryStream(Sample), "sample", null);
            while (await reader.ReadAsync(token))
            {
                await (reader.Entries is { } batch ? writer.WriteEntriesAsync(batch)
                    : reader.SnapshotData.IsEmpty ? writer.BeginStreamAsync(reader.Streams[^1])
                    : writer.WriteSnapshotAsync(reader.SnapshotData));
            }

            await writer.EndAsync();
        }, null, default);

        Assert.Equal(Sample, await File.ReadAllBytesAsync(site.File));
    }

    [Fact]
    public async Task Every_truncation_every_flipped_bit_and_appended_bytes_must_be_refused()
    {
        for (int at = 0; at < Sample.Length; at++)
        {
            Assert.Contains("is truncated", await RefusalAsync(Sample[..at]), StringComparison.Ordinal);
            for (int bit = 0; bit < 8; bit++)
            {
                byte[] damaged = [.. Sample];
                damaged[at] ^= (byte)(1 << bit);
                string expected = at < 8 ? "is not a RaftActors backup" : at < 12 ? "has format version" : "has a wrong checksum";
                Assert.Contains(expected, await RefusalAsync(damaged), StringComparison.Ordinal);
            }
        }

        Assert.Contains("bytes follow", await RefusalAsync([.. Sample, 0]), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_missing_record_must_be_refused()
    {
        for (int at = 12, next; at < Sample.Length; at = next)
        {
            next = at + 16 + BitConverter.ToInt32(Sample, at + 4);
            Assert.Matches("damaged|truncated", await RefusalAsync([.. Sample[..at], .. Sample[next..]]));
        }
    }

    [Fact]
    public async Task A_reply_with_data_must_have_its_frozen_bytes()
    {
        const string Frozen = "01" + "02000000" + "0100000030" + "040000006C617374" + "03000000" + "010203";
        await using BackupSite site = new();
        AdminSerializer serializer = new((ExtendedActorSystem)site.Node(1));

        AdminReply read = Assert.IsType<AdminReply>(serializer.FromBinary(Convert.FromHexString(Frozen), "A1"));

        Assert.Equal(["0", BackupRequests.Last], read.Lines);
        Assert.Equal([1, 2, 3], read.Data.ToArray());
        Assert.Equal(Frozen, Convert.ToHexString(serializer.ToBinary(read)));
    }

    private static async Task<string> RefusalAsync(byte[] bytes) => (await Assert.ThrowsAsync<BackupException>(
        () => new BackupReader(new MemoryStream(bytes), "sample", null).ReadToEndAsync(default))).Message;
}
