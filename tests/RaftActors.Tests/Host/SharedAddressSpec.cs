using System.Collections.Immutable;
using System.Text;
using RaftActors.Tests.Shared;
using RaftActors.Tests.Support;

namespace RaftActors.Tests.Host;

/// <summary>Several members of a stream behind one port (braft: a PeerId with an index).</summary>
[Trait("Tier", "Quick")]
public sealed class SharedAddressSpec
{
    [Fact]
    public async Task Members_that_share_an_actor_system_must_elect_replicate_and_replace_each_other()
    {
        // The first leader campaigns at once and hands over when it stops, so nobody waits for an election timeout.
        await using InProcessCluster host = new(1) { Settings = "raft-actors.stream-defaults.stop-timeout = 3s" };
        StreamId id = TestConfig.NewStream();
        RaftStreams streams = RaftStreams.Get(host.StartSystem(1));
        ImmutableArray<Member> members = [.. Enumerable.Range(1, 3).Select(i => host.Voter(1) with { Id = new NodeId((uint)i) })];
        RaftStream[] handles = await Task.WhenAll(members.Select(m => streams.StartStreamAsync(new StreamDefinition
        {
            Id = id,
            NodeId = m.Id,
            Members = members,
            StateMachine = () => new ChainedHashStateMachine(),
            FirstLeader = new NodeId(2),
        })));
        Assert.Equal([1u, 2u, 3u], handles.Select(h => h.NodeId.Value));
        Assert.Equal(3, (await streams.GetStatusAsync()).Count);
        await WriteAsync(handles[0], "to all");
        await UntilSameAsync(handles);
        Assert.Equal(new NodeId(2), (await handles[0].GetStatusAsync()).Leader);

        await streams.StopStreamAsync(id, new NodeId(2));
        Assert.Throws<StreamNotFoundException>(() => streams.GetStream(id, new NodeId(2)));

        // A member that has not heard of the successor yet would forward to the stopped leader, and never learn the outcome.
        RaftStream[] left = [handles[0], handles[2]];
        await Poll.UntilAsync(
            () => Task.WhenAll(left.Select(m => m.GetStatusAsync())), all => all.All(s => s.Leader.Value is 1 or 3));
        await WriteAsync(streams.GetStream(id, new NodeId(1)), "to two");
        await WriteAsync(streams.GetStream(id, new NodeId(3)), "to two again");
        await UntilSameAsync(left);

        // A leader that stops together with its follower would wait for a successor.
        await Task.WhenAll(left.Select(m => m.StepDownAsync()));
    }

    private static Task WriteAsync(RaftStream stream, string text) => stream.WriteAsync(Encoding.UTF8.GetBytes(text));

    private static Task UntilSameAsync(params RaftStream[] members) => Poll.UntilAsync(
        () => Task.WhenAll(members.Select(m => m.GetStatusAsync())),
        all => all.All(s => s.StateHash == all[0].StateHash && s.AppliedIndex == all[0].AppliedIndex && s.StateHash != 0));
}
