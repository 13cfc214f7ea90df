namespace RaftActors.Hosting;

/// <summary>The options of a stream's client.</summary>
public sealed class RaftClientOptions
{
    /// <summary>The stream's ID; null to derive it from the name (<see cref="RaftStreamOptions.Id"/>).</summary>
    public uint? Id { get; set; }

    /// <summary>
    /// Where members of the stream listen, <c>host:port</c> or addresses of Akka.Cluster; empty for the nodes of <c>WithRaft</c>.
    /// </summary>
    public IReadOnlyList<string> Members { get; set; } = [];

    /// <summary>Mutual TLS for all remoting of this actor system; null to leave it as it is, as on a node of <c>WithRaft</c>.</summary>
    public RaftTlsOptions? Tls { get; set; }

    /// <summary>The nodes' <see cref="RaftNodeOptions.Secret"/>, in place of <c>Tls</c>. It too applies to all remoting.</summary>
    public string? Secret { get; set; }

    /// <inheritdoc cref="StreamClientOptions.Timeout"/>
    public TimeSpan Timeout { get; set; } = TimeSpan.FromSeconds(10);

    /// <inheritdoc cref="StreamClientOptions.MaxOpen"/>
    public int MaxOpen { get; set; } = 10_000;
}
