namespace RaftActors.Determinism;

/// <summary>A run could not go on, or would not be repeatable.</summary>
public sealed class SimulationException(string message, Exception? cause) : Exception(message, cause);
