using System.Globalization;
using Akka.Configuration;
using RaftActors.Coordination.Table;

namespace RaftActors.Coordination.Holder;

/// <summary>The section <c>akka.coordination.lease.raft</c>, which <c>WithRaftLease</c> writes.</summary>
internal sealed record CoordinationSettings(IReadOnlyList<string> Voters, LeaseTimings Timings, TimeSpan OperationTimeout)
{
    public const string Path = "akka.coordination.lease.raft";

    /// <exception cref="RaftConfigurationException">The section is missing or impossible.</exception>
    public static CoordinationSettings Read(Config config)
    {
        if (!config.HasPath($"{Path}.voters"))
        {
            throw new RaftConfigurationException(Path, null, "is missing. Call WithRaftLease when you configure the actor system");
        }

        Config section = config.GetConfig(Path);
        TimeSpan timeout = Check($"{Path}.heartbeat-timeout", section.GetTimeSpan("heartbeat-timeout"));
        TimeSpan interval = section.GetTimeSpan("heartbeat-interval");
        if (interval <= TimeSpan.Zero || interval > timeout / 3)
        {
            throw new RaftConfigurationException(
                $"{Path}.heartbeat-interval", Text(interval), "must be positive, and at most a third of heartbeat-timeout");
        }

        TimeSpan operation = Check($"{Path}.lease-operation-timeout", section.GetTimeSpan("lease-operation-timeout"));
        return new CoordinationSettings([.. section.GetStringList("voters", [])], new LeaseTimings(timeout, interval), operation);
    }

    public static TimeSpan Check(string key, TimeSpan timeout) => timeout >= LockLimits.MinTimeout && timeout <= LockLimits.MaxTimeout
        ? timeout
        : throw new RaftConfigurationException(key, Text(timeout), "must be between 1 second and 1 day, such as 00:00:20");

    private static string Text(TimeSpan time) => time.ToString("c", CultureInfo.InvariantCulture);
}
