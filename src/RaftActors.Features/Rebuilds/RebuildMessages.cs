using RaftActors.Features.Messaging;

namespace RaftActors.Features.Rebuilds;

/// <summary>An operator, or a node without a usable snapshot, wants this member's state replaced by the leader's.</summary>
internal sealed class RebuildRequest : FeatureRequest
{
    public static readonly TimeSpan DefaultTimeout = TimeSpan.FromMinutes(10);
}

/// <summary>Provide a snapshot with content after this index, and answer with <see cref="SnapshotAttempted"/>.</summary>
internal sealed record TakeSnapshot(LogIndex After) : FeatureEffect;

internal sealed record SnapshotAttempted(string? Failure, LogIndex Index = default) : IFeatureInput;

/// <summary>Copy a snapshot of another member into this member's store, and answer with <see cref="SnapshotFetched"/>.</summary>
internal sealed record FetchSnapshot(NodeId Source, SnapshotInfo Snapshot) : FeatureEffect;

/// <summary>End the copy early. It is still answered.</summary>
internal sealed record CancelFetch : FeatureEffect;

/// <summary>Nothing is being written any more. The failure is for the operator, and null if the copy is complete.</summary>
internal sealed record SnapshotFetched(LogIndex Index, long Bytes, string? Failure) : IFeatureInput;

/// <summary>From a member that is being rebuilt: name a snapshot after this index, and take one if there is none.</summary>
internal sealed record StateWanted(LogIndex After) : ReplicaMessage
{
    public override MessageFields Encode() => new(8, [After.Value]);
}

internal sealed record StateOffered(LogIndex Snapshot) : ReplicaMessage
{
    public override MessageFields Encode() => new(9, [Snapshot.Value]);
}

internal sealed record StateRefused(string Reason) : ReplicaMessage
{
    public override MessageFields Encode() => new(10, [], Reason);
}

/// <summary>Between the hosts that carry out a <see cref="FetchSnapshot"/>.</summary>
internal sealed record StateBlockWanted(LogIndex Snapshot, int Block) : ReplicaMessage
{
    public override MessageFields Encode() => new(11, [Snapshot.Value, Block]);
}

/// <summary>The answer to <see cref="StateBlockWanted"/>. The checksum is that of the whole snapshot.</summary>
internal sealed record StateBlock(LogIndex Snapshot, int Block, int Blocks, uint Checksum, ReadOnlyMemory<byte> Data) : ReplicaMessage
{
    public override MessageFields Encode() => new(12, [Snapshot.Value, Block, Blocks, Checksum], Data);
}

internal static class RebuildMessages
{
    public static ReplicaMessage? Decode(MessageFields fields) => (fields.Kind, fields.Numbers) switch
    {
        (8, [>= 0 and var after, ..]) => new StateWanted(new LogIndex(after)),
        (9, [> 0 and var snapshot, ..]) => new StateOffered(new LogIndex(snapshot)),
        (10, _) => new StateRefused(fields.Text),
        (11, [> 0, >= 0 and <= int.MaxValue, ..] n) => new StateBlockWanted(new LogIndex(n[0]), (int)n[1]),
        (12, [> 0, >= 0 and <= int.MaxValue, > 0 and <= int.MaxValue, _, ..] n) =>
            new StateBlock(new LogIndex(n[0]), (int)n[1], (int)n[2], (uint)n[3], fields.Data),
        _ => null,
    };
}
