using RaftActors.Internal.Members;
using RaftActors.Internal.Scheduling;

namespace RaftActors.Tests.Members;

[Trait("Tier", "Quick")]
public sealed class ResultCacheSpec
{
    private readonly RaftClock _clock = new(new StoppedTime(), calendar: false);

    [Fact]
    public void The_streams_of_a_node_must_share_the_limit_and_lose_the_oldest_results_first()
    {
        ResultCache cache = new(_clock, maxBytes: 25_000);
        ResultCache.Part one = new(cache), other = new(cache);

        one.Add(Entry(1), new byte[10_000]);
        other.Add(Entry(1), new byte[10_001]);
        one.Add(Entry(2), new byte[10_002]);
        one.Add(Entry(3), new byte[25_001]);

        Assert.Null(one.Find(Entry(1)));
        Assert.Equal(10_001, other.Find(Entry(1))?.Length);
        Assert.Equal(10_002, one.Find(Entry(2))?.Length);
        Assert.Null(one.Find(Entry(3)));
    }

    [Fact]
    public void Results_must_be_kept_only_while_their_client_can_ask_for_them()
    {
        ResultCache cache = new(_clock, long.MaxValue);
        ResultCache.Part part = new(cache);
        SessionTable table = new();
        part.Attach(table);
        SessionLimits limits = new(TimeSpan.FromMinutes(1), MaxSessions: 1, MaxResults: 8, MaxResultBytes: 2500);
        table.Control(new LogIndex(1), SessionControl.Open(limits));

        for (int serial = 1; serial <= 100; serial++)
        {
            table.Complete(table.Begin(Entry(serial + 1), sessionId: 1, (ulong)serial).Result!, new byte[1000]);
        }

        // The session itself has the last two.
        Assert.Equal([93, 94, 95, 96, 97, 98], Enumerable.Range(1, 100).Where(serial => part.Find(Entry(serial + 1)) is not null));

        table.Control(new LogIndex(200), SessionControl.Close(sessionId: 1));
        Assert.Null(part.Find(Entry(99)));
    }

    private static EntryId Entry(long index) => new(new Term(1), new LogIndex(index));

    private sealed class StoppedTime : Akka.Actor.ITimeProvider
    {
        public DateTimeOffset Now => default;

        public TimeSpan MonotonicClock => default;

        public TimeSpan HighResMonotonicClock => default;
    }
}
