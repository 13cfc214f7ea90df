using System.Diagnostics;
using RaftActors.Internal.Scheduling;
using RaftActors.Tests.Support;
using Xunit;

namespace RaftActors.Tests.Client.Requests;

/// <summary>
/// Where clients go on with the answers to their writes: on threads of consensus while they are quick. What they do there must not harm
/// anybody.
/// </summary>
[Trait("Tier", "Quick")]
public sealed class ClientThreadsSpec : IAsyncLifetime
{
    private const string Consensus = "raft-actors.dispatchers.consensus";
    private static readonly NodeId Self = new(1);
    private static readonly TimeSpan Long = TimeSpan.FromMinutes(1);

    private TestNode _node = null!;

    public async Task InitializeAsync() => _node = await TestNode.StartAsync(
        TestConfig.NewStream(),
        Self,
        [new Member(Self, MemberKind.Voter, "localhost:1")],
        Akka.Configuration.Config.Empty);

    public Task DisposeAsync() => _node.DisposeAsync().AsTask();

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Quick_clients_must_go_on_on_threads_of_consensus_and_those_that_block_on_the_pool(bool pooled)
    {
        await WriteUntilOn(pooled, consensus: true, TimeSpan.Zero);
        await WriteUntilOn(pooled, consensus: false, 2 * Pace.Blocked);
    }

    [Fact]
    public async Task A_client_that_waits_for_its_next_write_with_its_thread_must_get_the_answer()
    {
        await WriteUntilOn(pooled: true, consensus: true, TimeSpan.Zero);
        await Task.Run(async () =>
        {
            await _node.Write("first").ConfigureAwait(false);
#pragma warning disable xUnit1031 // That clients do this is the point.
            Assert.True(_node.Write("second").Wait(Long), "the write waited for its own client");
            Assert.True(_node.Read("count").Wait(Long), "the read waited for its own client");
#pragma warning restore xUnit1031
        });
    }

    [Fact]
    public async Task What_a_client_sets_for_its_own_code_must_not_reach_another()
    {
        AsyncLocal<string?> mine = new();
        for (int i = 0; i < 50; i++)
        {
            Task<string?> client;
            using (ExecutionContext.SuppressFlow())
            {
                // Its code goes on in whatever context it meets there.
                client = ClientAsync();
            }

            Assert.Null(await client);
        }

        async Task<string?> ClientAsync()
        {
            await _node.Stream.ProposeValueAsync(new byte[1]).ConfigureAwait(false);
            string? found = mine.Value;
            mine.Value = "a secret";
            return found;
        }
    }

    private async Task WriteUntilOn(bool pooled, bool consensus, TimeSpan takes)
    {
        // Its first runs may take long: that is when its code is compiled.
        Stopwatch waited = Stopwatch.StartNew();
        string? thread;
        do
        {
            Assert.True(waited.Elapsed < Long, $"clients go on in the wrong place for {waited.Elapsed}");
            thread = await Task.Run(async () =>
            {
                _ = pooled
                    ? await _node.Stream.ProposeValueAsync(new byte[1]).ConfigureAwait(false)
                    : await _node.Stream.ProposeAsync(new byte[1]).ConfigureAwait(false);
                string? name = Thread.CurrentThread.IsThreadPoolThread ? null : Thread.CurrentThread.Name;
                Thread.Sleep(takes);
                return name;
            });
        }
        while (thread?.StartsWith(Consensus, StringComparison.Ordinal) == true != consensus);
    }
}
