using Akka.Actor;
using Akka.Configuration;
using RaftActors.Features.Comparison;
using RaftActors.Internal.Members.Snapshots;
using RaftActors.Tests.Shared;

namespace RaftActors.Tests.Compatibility;

/// <summary>Frozen bytes of the record that a member has diverged.</summary>
[Trait("Tier", "Quick")]
public sealed class VerdictFormatSpec
{
    private static readonly byte[] Frozen = Convert.FromHexString("01000000" + "0700000000000000" + "0900000000000000" + "02000000C3BC");

    [Fact]
    public void Verdict_must_stay_as_frozen_and_ignore_later_fields()
    {
        StoredVerdict verdict = new(7, new LogIndex(9), "ü");

        Assert.Equal(Frozen, verdict.Encode());
        Assert.Equal(verdict, StoredVerdict.Decode([.. Frozen, 1, 2]));
        Assert.Equal(verdict with { IsOfReplay = true }, StoredVerdict.Decode([1, 0, 0, 1, .. Frozen[4..]]));
        Assert.Equal([1, 4, 0, 0, .. Frozen[4..]], (verdict with { Finding = Finding.Disputed }).Encode());
        Assert.Equal(verdict with { Finding = Finding.Disputed }, StoredVerdict.Decode([1, 4, 0, 0, .. Frozen[4..]]));
    }

    [Fact]
    public void Checkpoint_must_stay_as_frozen_and_be_no_verdict_for_release_0_4_0()
    {
        byte[] frozen = Convert.FromHexString(
            "01020000" + "F8FFFFFFFFFFFFFF" + "0900000000000000" + "0100000061" + "01000000" + "0200000000000000"
            + "0400000000000000" + "01" + "0500000000000000" + "0600000000000000" + "0162");
        Checkpoint checkpoint = new([new(5, 6)], 4, "b");
        StoredVerdict verdict = new(7, new LogIndex(9), "a") { Finding = Finding.NotReached, Revision = 1, Term = new(2) };

        StoredVerdict read = StoredVerdict.Decode([.. frozen, 1, 2])!;

        Assert.Equal(frozen, (verdict with { Checkpoint = checkpoint }).Encode());
        Assert.Equal(verdict, read with { Checkpoint = null });
        Assert.Equal(frozen, read.Encode());
        Assert.True(StoredVerdict.Decode([1, 2, 1, .. frozen[3..]])!.Checkpoint!.IsCostly);
        Assert.All(Enumerable.Range(0, frozen.Length), cut => Assert.Null(StoredVerdict.Decode(frozen.AsSpan(0, cut))));
    }

    // Earlier releases ask only for snapshots, so they must not find it.
    [Fact]
    public async Task Verdict_must_be_kept_apart_from_the_snapshots_and_deleted_with_the_member()
    {
        using TemporaryFolder folder = new();
        Config config = $"akka.loglevel = OFF, akka.persistence.snapshot-store.local.dir = {TestHocon.Quote(folder.Path)}";
        ActorSystem system = ActorSystem.Create("verdict", config);
        try
        {
            RaftStreams.Get(system);
            IActorRef store = Akka.Persistence.Persistence.Instance.Apply(system).SnapshotStoreFor(string.Empty);
            SnapshotStorage storage = new(store, "raft-stream-0-node-1-snapshots", TimeSpan.FromSeconds(30));
            StoredVerdict verdict = StoredVerdict.Decode(Frozen)!;
            await storage.StoreVerdictAsync(verdict with { Incarnation = 1 });
            await storage.StoreVerdictAsync(verdict);
            await storage.DeleteBelowAsync(SnapshotStorage.Highest);

            Assert.Equal(verdict, await storage.LoadVerdictAsync());
            await storage.DeleteAllAsync();
            Assert.Null(await storage.LoadVerdictAsync());
        }
        finally
        {
            await system.Terminate();
        }
    }

    [Fact]
    public void Truncated_verdict_and_unknown_version_must_be_refused() => Assert.All(
        Enumerable.Range(0, Frozen.Length).Select(cut => Frozen[..cut]).Append([2, .. Frozen[1..]]),
        bytes => Assert.Null(StoredVerdict.Decode(bytes)));
}
