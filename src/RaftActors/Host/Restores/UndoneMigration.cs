namespace RaftActors.Internal.Host.Restores;

/// <summary>A migration that a restore has undone. The restore may have been meant to escape it, so only an operator repeats it.</summary>
/// <param name="Stream">The ID of its stream.</param>
/// <param name="Name">The ID of a migration of EF Core; null for the raise of a state machine version.</param>
/// <param name="Version">That version, or 0.</param>
internal sealed record UndoneMigration(uint Stream, string? Name, int Version);
