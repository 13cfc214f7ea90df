using Microsoft.Extensions.Diagnostics.HealthChecks;
using static RaftActors.LifeCycle.Tests.Model.ViolationException;

namespace RaftActors.LifeCycle.Tests.Model;

/// <summary>The reads or the writes that go to one stream through one node.</summary>
internal sealed record Route(uint Node, string Stream, bool IsWrite);

/// <summary>What one mistake may cost. By default, nothing.</summary>
internal sealed record Damage
{
    /// <summary>All other requests are innocent.</summary>
    public Func<Route, bool> MayFail { get; init; } = _ => false;

    /// <summary>These nodes are neither called nor probed.</summary>
    public Func<uint, bool> IsGone { get; init; } = _ => false;

    /// <summary>The worst readiness that a node may report.</summary>
    public Func<uint, HealthStatus> Worst { get; init; } = _ => HealthStatus.Healthy;

    /// <summary>The leadership may be transferred once. A probe that meets that moment says Degraded.</summary>
    public bool MovesLeader { get; init; }

    /// <summary>Every write is slow, and a call that opens a session takes two.</summary>
    public bool SlowsAll { get; init; }

    /// <summary>Only these nodes may fail their liveness check.</summary>
    public Func<uint, bool> RestartHelps { get; init; } = _ => false;
}

/// <summary>What callers have seen during one mistake, and so what the nodes must say about their health. Times are in seconds.</summary>
internal sealed class CallerModel(Damage damage)
{
    public const string InnocentFails = "innocent request fails";
    public const string TooGood = "health is better than the service";
    public const string TooBad = "health is worse than the service";

    // The promised ten seconds, and the interval of the callers.
    private const double Limit = 11;

    // By route: the first and the latest failure since the last success.
    private readonly Dictionary<Route, (double First, double Last)> _failing = [];

    // By node: the first success since the last failure.
    private readonly Dictionary<uint, double> _serving = [];
    private readonly HashSet<uint> _metTransfer = [];

    public void Succeeded(Route route, double now)
    {
        _failing.Remove(route);
        _serving.TryAdd(route.Node, now);
    }

    public void Failed(Route route, double now, string why)
    {
        ThrowUnless(damage.MayFail(route), InnocentFails, () => $"{route} at {now:0.0} s: {why}");
        _failing[route] = (_failing.GetValueOrDefault(route, (First: now, Last: now)).First, now);
        _serving.Remove(route.Node);
    }

    /// <param name="isOtherBehind">The node is receiving the state of a stream that the callers do not use, so it is not ready.</param>
    public void VerifyHealth(uint node, double now, HealthStatus readiness, bool isLive, string reason, bool isOtherBehind = false)
    {
        foreach ((Route route, (double first, double last)) in _failing.Where(f => f.Key.Node == node))
        {
            ThrowUnless(readiness != HealthStatus.Healthy || last - first < Limit, TooGood, () => $"{route} fails since {first:0.0} s");
        }

        bool hasServedCallers = now - _serving.GetValueOrDefault(node, now) > Limit && !_failing.Keys.Any(route => route.Node == node);
        bool hasServedAll = hasServedCallers && !isOtherBehind;
        ThrowUnless(readiness != HealthStatus.Unhealthy || !hasServedAll, TooBad, () => $"node {node} serves, and is not ready: {reason}");
        bool isAllowed =
            readiness >= damage.Worst(node) || (readiness == HealthStatus.Degraded && damage.MovesLeader && _metTransfer.Add(node));
        ThrowUnless(isAllowed, TooBad, () => $"node {node} is {readiness}: {reason}");
        ThrowUnless(isLive || damage.RestartHelps(node), TooBad, () => $"node {node} asks for a restart: {reason}");
    }
}
