using Akka.Actor;
using Akka.Persistence;
using RaftActors.Features.Commands;
using RaftActors.Features.Versions;
using RaftActors.Internal.Members.Snapshots;
using RaftActors.Persistence;

namespace RaftActors.Tests.Members.FsmCaller;

/// <summary>The tables of a state in memory are captured in turn with the commands, and encoded while those go on.</summary>
[Trait("Tier", "Quick")]
public sealed class DeferredPrefixSpec
{
    private const int BlockBytes = 1000;

    [Theory]
    [InlineData(0, 0)]
    [InlineData(3000, 10)]
    [InlineData(3000, 2500)]
    [InlineData(1, 2000)]
    public async Task Snapshot_must_hold_the_tables_as_they_were_when_it_was_captured(int keys, int stateBytes)
    {
        TableMember member = new();
        Fill(member, 1, keys);
        byte[] state = [.. Enumerable.Range(0, stateBytes).Select(i => (byte)i)];
        using MemoryStream expected = new();
        SnapshotContent.WritePrefix(expected, member.Sessions, LogRules.None, member.Tables.Save());
        expected.Write([.. state, .. state]);
        List<byte[]> blocks = [];
        SnapshotStorage storage = new(ActorRefs.Nobody, "a", TimeSpan.FromSeconds(1), (_, ask, _) => Task.FromResult(Answer(ask, blocks)));

        await using SnapshotWriteStream content = new(storage, new LogIndex(1), BlockBytes);
        SnapshotContent.DeferPrefix(content, member.Sessions, LogRules.None, member.Tables.Capture());
        Fill(member, keys + 1, 2000);
        await content.WriteAsync(state);
        await content.WriteAsync(state);
        await content.CompleteAsync(new SnapshotInfo(new EntryId(new Term(1), new LogIndex(1)), StreamMembership.Empty));

        Assert.Equal(expected.ToArray(), blocks.SelectMany(block => block));
        Assert.All(blocks.SkipLast(1), block => Assert.Equal(BlockBytes, block.Length));
    }

    private static object Answer(object request, List<byte[]> blocks)
    {
        if (request is not SaveSnapshot save)
        {
            return request is DeleteSnapshot one
                ? new DeleteSnapshotSuccess(one.Metadata)
                : new DeleteSnapshotsSuccess(((DeleteSnapshots)request).Criteria);
        }

        blocks.AddRange(save.Snapshot is StoredSnapshotBlock block ? [block.Data.ToArray()] : []);
        return new SaveSnapshotSuccess(save.Metadata);
    }

    private static void Fill(TableMember member, int first, int count)
    {
        for (int i = first; i < first + count; i++)
        {
            member.UseKey($"key {i}", i, retention: 1500, [1, 2], $"outline {i % 3}");
            member.Timers.Schedule($"timer {i % 1700}", i * 7919 % 100, [3]);
            member.Tables.Admit(new(null, 0, EnvelopeKind.Reader, i, "reader", default));
            member.Ineffective.Add(new LogIndex(i));
            member.Sessions.Control(new LogIndex(i), SessionControl.Clock(TimeSpan.FromSeconds(i)));
        }
    }
}
