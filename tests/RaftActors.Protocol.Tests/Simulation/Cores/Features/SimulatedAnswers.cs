using RaftActors.Features.Answers;

namespace RaftActors.Protocol.Tests.Simulation.Features;

/// <summary>An answer that acknowledges the effects of these commands. Its caller waits for good.</summary>
internal sealed class SimulatedAnswers(FeatureWorld world, LogIndex index, LogIndex[] commands) : IWithheldAnswers
{
    public LogIndex Index => index;

    public bool IsAwaited => true;

    public void Give() => Array.ForEach(commands, world.Failures.OnAcknowledged);

    public void Abandon() => world.Count("answers abandoned");
}
