namespace RaftActors.LifeCycle.Tests.Soak;

/// <param name="Time">Since the load began.</param>
internal sealed record Sample(TimeSpan Time, int Node, Measure Measure, double Value);
