using System.Buffers;
using System.Text;
using KvServer.Server;
using KvServer.State;
using Xunit;

namespace KvServer.Tests;

/// <summary>
/// One node with a wrong clock neither makes keys expire early nor keeps them, on any node. Three nodes on one log, each with a clock of
/// its own.
/// </summary>
[Trait("Tier", "Quick")]
public sealed class WrongClockSpec
{
    private static readonly TimeSpan Hour = TimeSpan.FromHours(1);
    private static readonly TimeSpan Second = TimeSpan.FromSeconds(1);

    private readonly List<byte[]> _log = [];
    private readonly Node[] _nodes = [new(), new(), new()];

    public WrongClockSpec() => _nodes[0].Database.Leads = true;

    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    public void Node_whose_clock_is_an_hour_ahead_for_two_seconds_changes_no_expiry(int wrong)
    {
        Set(_nodes[0], "before", lifetime: 60);
        _nodes[wrong].Time.SetDateAhead(Hour);
        for (int i = 0; i < 20; i++)
        {
            Set(_nodes[wrong], "during", lifetime: 10);
            Pass(Second / 10);
        }

        _nodes[wrong].Time.SetDateAhead(-Hour);
        Assert.All(_nodes, n => Assert.Equal(["before", "during"], n.Keys));

        PassAndExpire(9);
        Assert.All(_nodes, n => Assert.Equal(["before", "during"], n.Keys));
        PassAndExpire(2);
        Assert.All(_nodes, n => Assert.Equal(["before"], n.Keys));
        PassAndExpire(48);
        Assert.All(_nodes, n => Assert.Empty(n.Keys));
        Assert.Single(_nodes[wrong].Warnings);
    }

    [Fact]
    public void Clock_that_an_older_program_has_moved_ahead_goes_on_over_restarts_and_can_be_set_back()
    {
        Set(_nodes[0], "a", lifetime: 100);
        Replicate(Entry(_nodes[0].Time.Now + (long)Hour.TotalMilliseconds, "b", 100));
        Restart();
        Assert.All(_nodes, n => Assert.Equal(["b"], n.Keys));

        PassAndExpire(60);
        Assert.Contains("ahead of this node's clock", Assert.Single(_nodes[0].Warnings), StringComparison.Ordinal);
        Tick();
        Replicate(KvWriter.ClockEntry(_nodes[0].Clock.Here));
        Assert.All(_nodes, n => Assert.InRange(n.Clock.Ahead, -10, 10));

        // It keeps what it had left.
        PassAndExpire(38);
        Assert.All(_nodes, n => Assert.Equal(["b"], n.Keys));
        PassAndExpire(3);
        Assert.All(_nodes, n => Assert.Empty(n.Keys));
        Assert.Single(_nodes.Select(n => n.Database.Hash()).Distinct());
    }

    [Fact]
    public void What_has_expired_while_all_nodes_were_down_goes_when_the_leaders_clock_has_stayed()
    {
        Set(_nodes[0], "a", lifetime: 100);
        foreach (Node node in _nodes)
        {
            node.Time.SetDateAhead(Hour);
        }

        Restart();
        PassAndExpire(9);
        Assert.All(_nodes, n => Assert.Equal(["a"], n.Keys));
        PassAndExpire(3);
        Assert.All(_nodes, n => Assert.Empty(n.Keys));
        Assert.All(_nodes, n => Assert.InRange(n.Clock.Ahead, -2000, 0));
    }

    private static byte[] Entry(long time, string key, ulong lifetime)
    {
        ArrayBufferWriter<byte> entry = new();
        KvWriter.EntryHeader(entry, time);
        KvWriter.Operation(entry, KvOperation.Set);
        KvWriter.Byte(entry, (byte)KvSetFlags.HasLifetime);
        KvWriter.Number(entry, lifetime * 1000);
        KvWriter.Bytes(entry, Encoding.UTF8.GetBytes(key));
        KvWriter.Bytes(entry, "value"u8);
        return entry.WrittenSpan.ToArray();
    }

    private void Set(Node through, string key, ulong lifetime) => Replicate(Entry(through.Clock.Now(), key, lifetime));

    private void Replicate(byte[] entry)
    {
        _log.Add(entry);
        foreach (Node node in _nodes)
        {
            node.Database.Apply(node.Database.Generation, _log.Count, entry, null);
        }
    }

    private void Pass(TimeSpan time)
    {
        foreach (Node node in _nodes)
        {
            node.Time.Pass(time);
        }
    }

    /// <summary>As a server does it: the leader looks each second and puts the time into the log when a key is overdue.</summary>
    private void PassAndExpire(int seconds)
    {
        for (int i = 0; i < seconds; i++)
        {
            Pass(Second);
            if (_nodes[0].Database.HasOverdue(_nodes[0].Clock.Now()))
            {
                Tick();
            }
        }
    }

    private void Tick()
    {
        ArrayBufferWriter<byte> tick = new();
        KvWriter.EntryHeader(tick, _nodes[0].Clock.Now());
        KvWriter.Operation(tick, KvOperation.Tick);
        Replicate(tick.WrittenSpan.ToArray());
    }

    private void Restart()
    {
        for (int i = 0; i < _nodes.Length; i++)
        {
            _nodes[i] = new Node(_nodes[i].Time);
            for (int entry = 0; entry < _log.Count; entry++)
            {
                _nodes[i].Database.Apply(_nodes[i].Database.Generation, entry + 1, _log[entry], null);
            }
        }

        _nodes[0].Database.Leads = true;
    }

    private sealed class Node
    {
        public Node(ManualTime? time = null)
        {
            Time = time ?? new ManualTime();
            if (time is null)
            {
                Time.Set(1_800_000_000_000);
            }

            Clock = new KvClock(new ServerOptions { Time = Time, Warn = Warnings.Add }, Database);
        }

        public ManualTime Time { get; }

        public KvDatabase Database { get; } = new();

        public KvClock Clock { get; }

        public List<string> Warnings { get; } = [];

        public string[] Keys => Database.Read(0, static (store, _) =>
            store.Keys.Select(Encoding.UTF8.GetString).Order(StringComparer.Ordinal).ToArray());
    }
}
