using Akka.Actor;

namespace RaftActors.Internal.Client.Published;

/// <summary>What the backup folder says about the log with which a member starts. The member's core draws the conclusions.</summary>
internal sealed record DiskFinding : INoSerializationVerificationNeeded
{
    /// <summary>The folder says nothing about this log.</summary>
    public static DiskFinding None { get; } = new();

    /// <inheritdoc cref="RaftOptions.Forgotten"/>
    public EntryId Forgotten { get; init; }

    /// <inheritdoc cref="RaftOptions.KnownCommitted"/>
    public LogIndex KnownCommitted { get; init; }

    /// <summary>True if an operator has given up what the folder has beyond this log.</summary>
    public bool IsLossAccepted { get; init; }

    public RaftOptions ApplyTo(RaftOptions options) =>
        options with { Forgotten = Forgotten, KnownCommitted = KnownCommitted, BeginsEpoch = IsLossAccepted };
}
