using RaftActors.Features.Commands;

namespace RaftActors.Features.Keys;

/// <summary>On the leader: says in each stamp whether the idempotency keys have reached their limit.</summary>
internal sealed class KeyLimit : Feature
{
    private long? _blockedBy;

    public override void Handle(IFeatureInput input)
    {
        if (input is KeysChanged changed)
        {
            _blockedBy = changed.BlockedBy;
        }
    }

    public override byte StampFlags(long time, FeatureOptions options) =>
        _blockedBy > time - options.IdempotencyKeyRetention.Ticks ? CommandEnvelope.KeysFull : (byte)0;
}

/// <summary>The keys are at this member's limit until the key of this time has expired; null if they are below it.</summary>
internal sealed record KeysChanged(long? BlockedBy) : IFeatureInput;
