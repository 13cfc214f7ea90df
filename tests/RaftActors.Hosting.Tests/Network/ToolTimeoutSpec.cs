using RaftActors.Hosting.Tests.Repairs;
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
        await Task.Delay(TimeSpan.FromSeconds(2));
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

    [Theory]
    [InlineData(10, "status --nodes NODE")] // After the freeze, the node takes its disk for slow.
    [InlineData(0, "snapshot --node NODE --stream counter")]
    [InlineData(0, "members quorum --node NODE --all-streams")]
    [InlineData(0, "backup --node NODE --stream counter --out FILE")]
    [InlineData(1, "sqlite export --node NODE --stream missing --out FILE")]
    [InlineData(1, "recover --survivor 1=NODE --stream missing")]
    [InlineData(1, "persistence ids --nodes NODE")]
    public async Task Given_timeout_must_outlast_those_of_the_transport(int expected, string command)
    {
        await using VirtualHosts cluster = await StartFrozenAsync();
        string file = cluster.Folder.File("out");
        string[] words = [.. command.Split(' ').Select(word => word == "FILE" ? file : word.Replace("NODE", cluster.Address(1)))];

        Task<(int Code, string Output)> tool = cluster.RunToolAsync([.. words, "--timeout", "200"]);
        await Task.Delay(TimeSpan.FromSeconds(150));
        bool hasWaited = !tool.IsCompleted;
        cluster.MachineOf(1).IsFrozen = false;

        (int code, string output) = await tool;
        Assert.True(hasWaited && code == expected, $"{code}: {output}");
    }

    [Fact]
    public async Task Recovery_must_not_take_a_slow_node_for_a_dead_one()
    {
        await using VirtualHosts cluster = new(2, streams: akka => akka.WithRaftStream<Counter>("counter"));
        await cluster.StartAllAsync();
        await cluster.ElectAsync();
        cluster.MachineOf(2).IsFrozen = true;

        Task<(int, string Output)> tool =
            cluster.RunToolAsync("nodes", "recover", "--id", "2", "--node", cluster.Address(1), "--timeout", "30");
        await Task.Delay(TimeSpan.FromSeconds(24));
        cluster.MachineOf(2).IsFrozen = false;

        Assert.Contains("running, or not known", (await tool).Output, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Timeouts_in_the_config_file_must_stay()
    {
        await using VirtualHosts cluster = await StartFrozenAsync();
        cluster.ToolHocon = "akka.remote { handshake-timeout = 2 s, dot-netty.tcp.connection-timeout = 2 s }";
        long start = TimeProvider.System.GetTimestamp();

        (int code, string output) = await cluster.RunToolAsync("status", "--nodes", cluster.Address(1), "--timeout", "200");
        cluster.MachineOf(1).IsFrozen = false;

        Assert.True(code == 7 && TimeProvider.System.GetElapsedTime(start) < TimeSpan.FromSeconds(100), output);
    }

    [Theory]
    [InlineData("SELECT 1")]
    [InlineData("INSERT INTO authors (name) VALUES ((SELECT count(*) FROM authors))", "--confirm", "change at most 1 row in library")]
    public async Task Node_that_freezes_at_any_step_must_be_waited_for(string sql, params string[] options)
    {
        await using VirtualHosts cluster = new(1, streams: akka => akka.WithRaftStream<Library>("library"));
        await cluster.StartAllAsync();
        RaftStream<AddAuthor> library = cluster.System(1).GetRaftStream<AddAuthor>("library");
        long authors = await library.QueryAsync(new CountAuthors());
        cluster.MachineOf(1).LinkDelay = TimeSpan.FromMilliseconds(100);

        // The request takes two messages. Each run freezes the node a round trip later, until the tool has finished before that.
        string[] command = ["sql", $"/* {new string('x', 30_000)} */ {sql}", "--stream", "library", "--node", cluster.Address(1)];
        bool hasFinished = false;
        for (int trips = 1; !hasFinished; trips++)
        {
            Task<(int Code, string Output)> tool = cluster.RunToolAsync([.. command, .. options, "--timeout", "30"]);
            await Task.Delay(trips * 2 * cluster.MachineOf(1).LinkDelay);
            (hasFinished, cluster.MachineOf(1).IsFrozen) = (tool.IsCompleted, true);
            await Task.Delay(TimeSpan.FromSeconds(24));
            cluster.MachineOf(1).IsFrozen = false;

            (int code, string output) = await tool;
            Assert.True(code == 0, $"After {trips} round trips: {output}");
            Assert.Equal(authors + (options is [] ? 0 : trips), await library.QueryAsync(new CountAuthors()));
        }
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
