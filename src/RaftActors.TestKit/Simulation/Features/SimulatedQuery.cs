using RaftActors.Features.Machines;

namespace RaftActors.TestKit.Simulation.Features;

/// <summary>A slow query, during which its member applies nothing. Simulated commands never hang.</summary>
internal sealed class SimulatedQuery : IRunningCommand
{
    public bool IsRunning { get; set; }

    public WithheldAnswers Withheld { get; } = new();

    public ReadOnlyMemory<byte>? Find(LogIndex entry) => null;

    public ReadOnlyMemory<byte>? Abandon(LogIndex entry) => null;

    public bool TryWithhold(LogIndex entry, Term term) => IsRunning && Withheld.TryAdd(entry, term);
}
