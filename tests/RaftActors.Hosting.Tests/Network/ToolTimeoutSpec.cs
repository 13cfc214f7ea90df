using RaftActors.Tests.Shared;

namespace RaftActors.Hosting.Tests.Network;

[Collection(VirtualTime.Name)]
public sealed class ToolTimeoutSpec
{
    [Fact]
    public async Task Given_timeout_must_cover_a_slow_first_connection()
    {
        await using VirtualHosts cluster = new(1, streams: akka => akka.WithRaftStream<Counter>("counter"));
        await cluster.StartAllAsync();
        await cluster.System(1).GetRaftStream<Add, long>("counter").ProposeAsync(new Add(1));
        string[] purge = ["purge", "--node", cluster.Address(1), "--confirm", "purge deleted data"];
        cluster.MachineOf(1).IsFrozen = true;

        Task<(int Code, string Output)> patient = cluster.RunToolAsync([.. purge, "--timeout", "30"]);
        (_, string byDefault) = await cluster.RunToolAsync(purge);
        await Task.Delay(TimeSpan.FromSeconds(2), Poll.Time);
        cluster.MachineOf(1).IsFrozen = false;

        (int code, string output) = await patient;
        Assert.True(code == 0, output);
        Assert.Contains("did not answer within 6 s", byDefault, StringComparison.Ordinal);
    }
}
