using Akka.Event;
using RaftActors.Persistence;

namespace RaftActors.Internal.Members.Snapshots;

/// <summary>To the snapshot actor: every snapshot gets a further section on its way to a peer (<see cref="SnapshotContent"/>).</summary>
/// <param name="Extend">Returns the header to send. May throw a <see cref="SnapshotExtensionException"/>.</param>
/// <param name="LogOmission">Reports that a peer gets the snapshot as it is stored, because that has failed for too long.</param>
internal sealed record SnapshotExtension(
    Func<StoredSnapshotHeader, CancellationToken, Task<StoredSnapshotHeader>> Extend, Action<ILoggingAdapter, NodeId> LogOmission)
    : IDeadLetterSuppression;

/// <summary>The section could not be added. That says nothing about the snapshot itself.</summary>
internal class SnapshotExtensionException(string message) : Exception(message);
