using RaftActors.Protocol;
using Xunit;

namespace RaftActors.Dcf.Tests;

/// <summary>The program of src/RaftActors.Dcf/README.md, as it is printed there.</summary>
[Trait("Tier", "Quick")]
public sealed class ReadmeSpec
{
    [Fact]
    public async Task Program_must_write()
    {
        await using DcfCluster site = new();
        string data = site.Folder.Path;
        string cluster = $$"""[{"stream_id":1,"node_id":1,"ip":"127.0.0.1","port":{{site.Port(1)}},"role":"LEADER"}]""";

        await using Dcf dcf = new(new DcfOptions { DataPath = data });
        dcf.RegisterAfterWriter((stream, index, buffer, key, error) => { /* committed on the leader */ });
        dcf.RegisterConsensusNotify((stream, index, buffer, key) => { /* committed on a follower */ });
        dcf.RegisterStatusNotify((stream, role) => { /* this node's role */ });
        await dcf.StartAsync(1, cluster);
        DcfWriteResult written = await dcf.UniversalWriteAsync(new StreamId(1), "hello"u8.ToArray(), key: 7);

        Assert.True(written.IsCommitted, written.Reason);
    }
}
