using Akka.Configuration;
using RaftActors.Configuration;
using RaftActors.Features;
using RaftActors.Features.Commands;
using RaftActors.Features.Keys;
using RaftActors.Features.Tables;
using RaftActors.Features.Timers;

namespace RaftActors.Tests.Members.FsmCaller;

/// <summary>On disk, the work for a batch or a start does not grow with the tables, and garbage does not pile up.</summary>
[Trait("Tier", "Quick")]
public sealed class TableCostSpec
{
    private const int Many = 10_000;

    private readonly MemoryRecords _records = new();
    private readonly TableMember _member;

    public TableCostSpec() => _member = new(_records);

    [Fact]
    public void Start_and_idle_batch_must_not_read_keys_or_timers()
    {
        _member.Batch(() => Repeat(Many, i => _member.UseKey($"{i}", i, Many)));
        _member.Batch(() => Repeat(Many, i => _member.Timers.Schedule($"{i}", i, [])));
        long before = _records.Work;
        TableMember restarted = new(_records, 1);

        Assert.InRange(_records.Work - before, 1, 15);
        Assert.Equal(0, restarted.Batch(() => { }));
        Assert.Equal(_member.Tables.Digest, restarted.Tables.Digest);
    }

    [Fact]
    public void Keys_that_expire_together_must_not_delay_one_command_and_must_be_deleted_later()
    {
        _member.Batch(() => Repeat(Many, i => _member.UseKey($"{i}", i, Many)));

        Assert.InRange(_member.Batch(() => Assert.Null(_member.UseKey("7", 5 * Many, Many))), 1, 160);
        Assert.Null(_member.Tables.Get<IdempotencyTable>().Find("9999"));
        Repeat(Many / 30, _ => Assert.InRange(new TableMember(_records, 1).Batch(() => { }), 0, 110));
        Assert.Equal((1, 1), (_records.CountOf(RecordKeys.KeysByAge), _records.CountOf(RecordKeys.KeysByName)));
    }

    [Fact]
    public void Steady_keys_must_take_few_operations_and_leave_little_garbage()
    {
        const int Kept = 2000;
        Random random = new(1);
        long time = 0;
        Repeat(200, _ =>
        {
            Assert.InRange(_member.Batch(() => Repeat(50, _ => _member.UseKey($"{random.NextInt64()}", ++time, Kept))), 1, 50 * 18);
            Assert.InRange(_records.CountOf(RecordKeys.KeysByAge), 1, Kept);
            Assert.InRange(_records.CountOf(RecordKeys.KeysByName), 1, Kept * 1.5);
        });
    }

    [Fact]
    public void Lowered_limit_must_be_published_without_reading_the_excess()
    {
        _member.Batch(() => Repeat(Many, i => _member.UseKey($"{i:D6}", i, Many)));
        _member.Options = TableMember.Defaults with { MaxIdempotencyBytes = 10 * 70 };

        Assert.InRange(_member.Batch(() => { }), 1, 40);
        Assert.Equal(Many - 9, _member.KeysBlockedBy);
        Assert.Equal(0, _member.Batch(() => { }));
    }

    [Fact]
    public void Withheld_timers_must_be_read_once_and_hold_up_no_other()
    {
        _member.Batch(() => Repeat(Many, i => _member.Timers.Schedule($"{i}", 10 + i, i == Many ? [1] : [])));
        object rules = new();
        string[] Collect(out string? why) =>
            [.. _member.Timers.Collect(2 * Many, 10, 1000, rules, Judge, out why).Select(entry => CommandEnvelope.Read(entry).Key)];

        Assert.Equal([0, 0, 1], Enumerable.Range(0, 3).Select(i => Collect(out _).Length));
        long before = _records.Work;
        Assert.Equal([$"{Many}"], Collect(out string? reason));
        Assert.Equal(("empty", 2), (reason, _records.Work - before));

        _member.Batch(() => _member.Timers.Schedule("overdue", 1, [1]));
        Assert.Equal(["overdue"], Collect(out _));

        static byte[]? Judge(PendingTimer timer, out string? why) => (why = timer.Command is [] ? "empty" : null) is null ? [1] : null;
    }

    [Fact]
    public void Snapshot_must_be_checked_only_for_the_timers_that_the_finalized_build_may_lack()
    {
        TimerTable timers = new();
        timers.Schedule("unchecked", 1, []);
        Repeat(Many, i => timers.ScheduleChecked($"{i}", i, [], fallback: i == 7 ? [] : null));
        List<string> asked = [];

        Assert.Equal("7", timers.FindObjection(timer => Ask(timer) == "7" ? "7" : null));
        timers.Cancel("7");
        Assert.Null(timers.FindObjection(timer => Ask(timer) == "7" ? "7" : null));
        Assert.Null(timers.FindObjection(Ask));
        Assert.Equal(["7", "unchecked"], asked.Order(StringComparer.Ordinal));

        string Ask(PendingTimer timer)
        {
            asked.Add(timer.Key);
            return timer.Key;
        }
    }

    [Fact]
    public void Sessions_must_be_written_only_where_they_change_and_be_deleted_gradually()
    {
        long index = 0;
        SessionLimits limits = new(TimeSpan.FromSeconds(1), 100, 100, 1 << 16);
        _member.Batch(() => Repeat(100, _ => _member.Sessions.Control(new LogIndex(++index), SessionControl.Open(limits))));
        _member.Batch(() => Repeat(Many, i => _member.UseSession(++index, (ulong)(i % 100) + 1, (ulong)i, [1])));

        Assert.Equal(3, _member.Batch(() => _member.UseSession(++index, 5, Many + 1, [2])));
        SessionControl muchLater = SessionControl.Clock(TimeSpan.FromHours(1));
        _member.Batch(() => _member.Sessions.Control(new LogIndex(++index), SessionControl.Clock(TimeSpan.Zero)));
        Assert.InRange(_member.Batch(() => _member.Sessions.Control(new LogIndex(++index), muchLater)), 100, 400);

        TableMember restarted = new(_records, index);
        Repeat(Many / 30, _ => restarted.Batch(() => { }));
        Assert.Equal((0, 0), (restarted.Sessions.Count, _records.CountOf(RecordKeys.Sessions)));
    }

    [Fact]
    public void Ineffective_entries_must_be_appended_and_be_deleted_after_compaction()
    {
        _member.Batch(() => Repeat(Many, i => _member.Ineffective.Add(new LogIndex(Many + 1 - i))));
        long before = _records.BytesWritten;

        Assert.Equal(1, _member.Batch(() => _member.Ineffective.Add(new LogIndex(Many + 5))));
        Assert.InRange(_records.BytesWritten - before, 1, 200);
        _member.Ineffective.ForgetUpTo(new LogIndex(Many - 1));
        Repeat(25, _ => _member.Batch(() => { }));
        Assert.Equal(1, _records.CountOf(RecordKeys.Ineffective));
        Assert.Equal([Many, Many + 5], new TableMember(_records, Many + 5).Ineffective.View.Within(new(1), new(2 * Many)));
    }

    [Theory]
    [InlineData(null, false, 128L << 20, 256L << 20)]
    [InlineData(null, true, 16L << 30, 16L << 30)]
    [InlineData("128MiB", true, 128L << 20, 128L << 20)]
    [InlineData("64GiB", true, 64L << 30, 64L << 30)]
    [InlineData("64GiB", false, 512L << 20, 512L << 20)]
    public void Limits_must_depend_on_the_storage_unless_they_are_set(string? set, bool isOnDisk, long keys, long timers)
    {
        string hocon = $"raft-actors.stream-defaults {{ max-idempotency-bytes = {set}, max-timer-bytes = {set} }}";
        Config config = set is null ? RaftSettings.Reference() : ConfigurationFactory.ParseString(hocon);
        FeatureOptions options = new RaftSettings(config).StreamDefaults.ToFeatureOptions();

        Assert.Equal((keys, timers), (options.KeyLimit(isOnDisk), options.TimerLimit(isOnDisk)));
    }

    private static void Repeat(int times, Action<int> step)
    {
        for (int i = 1; i <= times; i++)
        {
            step(i);
        }
    }
}
