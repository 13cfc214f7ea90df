using Akka.Configuration;

namespace RaftActors.Tests.Support;

/// <summary>Configurations for tests: quick heartbeats and restarts, a journal that survives its actor system.</summary>
internal static class TestConfig
{
    private static int _stream = 1000;

    /// <summary>A stream id that no other test uses: journals are shared by the whole process.</summary>
    public static StreamId NewStream() => new((uint)Interlocked.Increment(ref _stream));

    public static Config Fast { get; } = ConfigurationFactory.ParseString(
        """
        akka.loglevel = WARNING
        akka.log-dead-letters = off
        akka.test.single-expect-default = 30s
        akka.coordinated-shutdown.exit-clr = off
        akka.persistence.journal.plugin = akka.persistence.journal.shared
        akka.persistence.journal.shared {
          class = "Akka.Persistence.Journal.SharedMemoryJournal, Akka.Persistence"
          plugin-dispatcher = akka.actor.default-dispatcher
        }
        raft-actors.stream-defaults {
          # An only voter leads at once. With short timeouts it would step down when a busy machine keeps its journal waiting.
          election-timeout-min = 10s
          election-timeout-max = 20s
          heartbeat-interval = 50ms
          vote-retry-interval = 100ms
          restart-backoff-min = 50ms

          # Anyone who waits for less says so.
          client-timeout = 30s
        }
        """);

    /// <summary>For tests of one actor: its timers wait for the test, and a probe outwaits a pause of the process.</summary>
    public static Config TimeStandsStill { get; } = ConfigurationFactory.ParseString(
        """
        akka.scheduler.implementation = "Akka.TestKit.TestScheduler, Akka.TestKit"
        akka.loglevel = OFF
        akka.test.single-expect-default = 30s
        """);

    public static Config InMemoryNetwork(string network, string address) => ConfigurationFactory.ParseString(
        $$"""
        akka.actor.provider = local
        raft-actors.remoting.transport = "{{typeof(InMemoryTransport).AssemblyQualifiedName}}"
        tests { network = "{{network}}", address = "{{address}}" }
        """);
}
