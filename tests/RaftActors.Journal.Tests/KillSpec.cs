using System.Globalization;
using RaftActors.Journal.Wal;
using RaftActors.Tests.Shared;
using RaftActors.Tests.Shared.Processes;

namespace RaftActors.Journal.Tests;

/// <summary>kill -9 while writing, again and again on the same files: nothing acknowledged may be missing.</summary>
public sealed class KillSpec : IDisposable
{
    private readonly TestFolder _folder = new();

    public void Dispose() => _folder.Dispose();

    [Fact]
    public async Task No_acknowledged_event_must_be_lost_when_the_process_is_killed()
    {
        int seed = TestSeed.Fresh();
        Random random = new(seed);
        int rounds = Environment.GetEnvironmentVariable("RAFT_KILL_ROUNDS") is { Length: > 0 } many ? int.Parse(many, CultureInfo.InvariantCulture) : 8;
        Dictionary<string, long> acknowledged = [];
        for (int round = 0; round < rounds; round++)
        {
            await KillWhileWritingAsync(random.Next(50, 2000), acknowledged);
            await using WriteAheadLog log = await TestFolder.OpenAsync(_folder.Settings with { LockTimeout = TimeSpan.FromSeconds(5), SegmentSize = 256 * 1024 });
            foreach ((string id, long number) in acknowledged)
            {
                long highest = await log.HighestAsync(id);
                Assert.True(highest >= number, $"seed {seed}, round {round}: {id} was acknowledged to {number}, the log has {highest}");
                List<(long Number, string Text)> events = await TestFolder.ReadAsync(log, id);
                Assert.NotEmpty(events);
                Assert.Equal(TestFolder.Numbers(events[0].Number, highest), events.Select(e => e.Number));
                Assert.All(events, e => Assert.Equal(TestFolder.Text(e.Number, e.Text.Length), e.Text));
            }
        }
    }

    private async Task KillWhileWritingAsync(int lines, Dictionary<string, long> acknowledged)
    {
        using TestProcess child = TestProgram.Dotnet(typeof(ChildWriter).Assembly.Location, _folder.Log).Start();
        for (int read = 0; read < lines; read++)
        {
            await child.ReadLineAsync();
        }

        // What follows the last line break was cut off by the kill, and says nothing.
        foreach (string[] parts in (await child.KillAsync()).Output.Split('\n')[..^1].Select(line => line.Split(' ')))
        {
            acknowledged[parts[0]] = long.Parse(parts[1], CultureInfo.InvariantCulture);
        }
    }
}
