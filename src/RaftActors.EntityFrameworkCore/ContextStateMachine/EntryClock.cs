using RaftActors.Sqlite.Sql;

namespace RaftActors.EntityFrameworkCore.ContextStateMachine;

/// <summary>The time that SQL sees: that of the log entry in a command, and the member's own in a query.</summary>
/// <remarks>It belongs to no stream, because a value generator in the model, which all streams share, may keep it.</remarks>
internal sealed class EntryClock : TimeProvider
{
    public override TimeZoneInfo LocalTimeZone => TimeZoneInfo.Utc;

    public override long TimestampFrequency => TimeSpan.TicksPerSecond;

    public override DateTimeOffset GetUtcNow() => Session.NowOfThread ?? base.GetUtcNow();

    public override long GetTimestamp() => GetUtcNow().UtcTicks;

    public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period) =>
        throw new NotSupportedException("A timer would fire at another log index on each member. Use IApplyContext.Schedule.");
}
