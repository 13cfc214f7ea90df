namespace RaftActors.Internal.Client.Requests;

/// <summary>Asks for a snapshot now.</summary>
internal sealed class PendingSnapshot : PendingRequest<SnapshotAnswer>
{
    /// <summary>
    /// The snapshot will be read, so a state on disk has to be copied into it. An existing copy will do if it is after this index.
    /// </summary>
    public LogIndex? ContentAfter { get; init; }

    /// <summary>That copy is kept until this task has ended.</summary>
    public Task? UsedUntil { get; init; }

    /// <summary>Hears now and then how many bytes are copied. Called by the node's actor, so it must return at once.</summary>
    public Action<long>? OnCopied { get; init; }

    public override void Abandon(string reason, RefusalCode code) => Answer(new SnapshotFailed(reason));
}
