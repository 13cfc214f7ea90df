using System.Globalization;
using System.Text.Json;
using Akka.Configuration;
using RaftActors.Coordination.Holder;
using RaftActors.Hosting;

namespace RaftActors.Coordination;

/// <summary>The options of <c>WithRaftLease</c>. They apply to all leases and locks of the actor system.</summary>
public sealed class RaftLeaseOptions
{
    /// <summary>
    /// Where the voters listen: <c>akka.tcp://system@host:port</c>, or <c>host:port</c> if their actor system is named like this one.
    /// Leave it empty on a node of <c>WithRaft</c> to make that node a voter.
    /// </summary>
    public IReadOnlyList<string> Voters { get; set; } = [];

    /// <summary>
    /// How long the locks of a crashed or unreachable node stay held; 20 s by default. A node renews them after a tenth of this time, and
    /// gives them up when renewal has failed for four fifths of it.
    /// </summary>
    public TimeSpan Timeout { get; set; } = TimeSpan.FromSeconds(20);

    /// <summary>How long acquiring or releasing waits for the voters; 10 s by default. It should outlast several elections.</summary>
    public TimeSpan OperationTimeout { get; set; } = TimeSpan.FromSeconds(10);

    /// <summary>
    /// Whether every cluster singleton, shard and worker of a sharded daemon process takes a lease; true by default. If false, choose them
    /// by setting their <c>LeaseImplementation</c> to <see cref="RaftLease.Option"/>.
    /// </summary>
    public bool GuardSingletonsAndShards { get; set; } = true;

    /// <inheritdoc cref="RaftClientOptions.Tls"/>
    public RaftTlsOptions? Tls { get; set; }

    /// <inheritdoc cref="RaftClientOptions.Secret"/>
    public string? Secret { get; set; }

    internal Config ToConfig() => ConfigurationFactory.ParseString($$"""
        {{CoordinationSettings.Path}} {
          lease-class = "{{typeof(RaftLease).FullName}}, RaftActors.Coordination"
          voters = {{JsonSerializer.Serialize(Voters)}}
          heartbeat-timeout = {{Hocon(CoordinationSettings.Check(nameof(Timeout), Timeout))}}
          heartbeat-interval = {{Hocon(Timeout / 10)}}
          lease-operation-timeout = {{Hocon(CoordinationSettings.Check(nameof(OperationTimeout), OperationTimeout))}}
        }
        """);

    private static string Hocon(TimeSpan time) => string.Create(CultureInfo.InvariantCulture, $"{(long)time.TotalMilliseconds}ms");
}
