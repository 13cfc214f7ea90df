namespace RaftActors.LifeCycle.Tests.Application;

/// <summary>What all builds of one service have in common.</summary>
/// <param name="State">Of its declared stream and its tenants.</param>
/// <param name="HasJournal">It runs persistent actors.</param>
/// <param name="IsSharded">It is an Akka.Cluster.</param>
/// <param name="HasTape">It declares a <see cref="Tape"/>.</param>
/// <param name="HasBank">It uses a <see cref="Bank"/>.</param>
/// <param name="HasTally">It declares a <see cref="Tally"/>.</param>
/// <param name="HasSmallEntries">Most commits of its <see cref="Bank"/> exceed one entry.</param>
internal sealed record AppKind(
    StateKind State, bool HasJournal, bool IsSharded, bool HasTape, bool HasBank, bool HasTally, bool HasSmallEntries);
