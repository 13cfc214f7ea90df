using RaftActors.Tests.Shared;

namespace RaftActors.Hosting.Tests.Network;

[Collection(VirtualTime.Name)]
public sealed class ToolTimeoutSpec
{
    [Fact]
    public async Task Given_timeout_must_cover_a_slow_first_connection()
    {
        await using VirtualHosts cluster = await StartFrozenAsync();
        string[] purge = ["purge", "--node", cluster.Address(1), "--confirm", "purge deleted data"];

        Task<(int Code, string Output)> patient = cluster.RunToolAsync([.. purge, "--timeout", "30"]);
        (_, string byDefault) = await cluster.RunToolAsync(purge);
        await Task.Delay(TimeSpan.FromSeconds(2), Poll.Time);
        cluster.MachineOf(1).IsFrozen = false;

        (int code, string output) = await patient;
        Assert.True(code == 0, output);
        Assert.Contains("did not answer within 10 s", byDefault, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Short_timeout_must_not_shorten_the_wait_for_a_connection()
    {
        await using VirtualHosts cluster = await StartFrozenAsync();

        (_, string output) =
            await cluster.RunToolAsync("sql", "SELECT 1", "--stream", "counter", "--node", cluster.Address(1), "--timeout", "1");
        cluster.MachineOf(1).IsFrozen = false;

        Assert.Contains("did not answer within 6 s", output, StringComparison.Ordinal);
    }

    private static async Task<VirtualHosts> StartFrozenAsync()
    {
        VirtualHosts cluster = new(1, streams: akka => akka.WithRaftStream<Counter>("counter"));
        await cluster.StartAllAsync();
        await cluster.System(1).GetRaftStream<Add, long>("counter").ProposeAsync(new Add(1));
        cluster.MachineOf(1).IsFrozen = true;
        return cluster;
    }
}
