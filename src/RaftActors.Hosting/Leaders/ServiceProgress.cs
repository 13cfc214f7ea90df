using RaftActors.Internal.Diagnostics;
using RaftActors.Internal.Scheduling;

namespace RaftActors.Hosting.Leaders;

/// <summary>Whether a leader service gets to run during one run. Its host writes, and the node's actor reads.</summary>
internal sealed class ServiceProgress(string name, RaftClock clock)
{
    private volatile Outage? _outage;

    public void OnCancelled() => _outage = new Outage(clock.Now, "its run hangs, and ignores its cancellation", null);

    public void OnStarted() => _outage = _outage is { } outage ? outage with { RestartedAt = clock.Now } : null;

    public void OnFailed(Exception cause) =>
        _outage = new Outage(_outage is { } earlier && !earlier.IsOver(clock.Now) ? earlier.Since : clock.Now, cause.FullMessage(), null);

    public string? WhyStuck(StallCheck check) =>
        _outage is { } outage && !outage.IsOver(check.Now) && (outage.RestartedAt ?? check.Now) - outage.Since is var down
            && down >= StallCheck.DefaultLimit
            ? $"leader service {name} has not worked for {(long)down.TotalSeconds} s: {outage.Reason}"
            : null;

    private sealed record Outage(TimeSpan Since, string Reason, TimeSpan? RestartedAt)
    {
        // A service reports no success. It works when it has stopped throwing.
        public bool IsOver(TimeSpan now) => now - RestartedAt >= StallCheck.DefaultLimit;
    }
}
