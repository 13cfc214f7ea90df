using RaftActors.Features.Commands;

namespace RaftActors.Features.Keys;

/// <summary>Warns before the idempotency keys reach their limit. On the leader, it says in each stamp whether they have.</summary>
internal sealed class KeyLimit : Feature
{
    private long? _blockedBy;
    private KeysFilling? _filling;

    /// <summary>Null unless new keys may soon be refused.</summary>
    public string? WhyFilling(long date) => date < _filling?.Until ? _filling.Why : null;

    public override void Handle(IFeatureInput input)
    {
        if (input is KeysChanged changed)
        {
            _blockedBy = changed.BlockedBy;
        }
        else if (input is KeysFilling filling)
        {
            _filling = filling;
        }
    }

    public override byte StampFlags(long time, FeatureOptions options) =>
        _blockedBy > time - options.IdempotencyKeyRetention.Ticks ? CommandEnvelope.KeysFull : (byte)0;
}

/// <summary>The keys are at this member's limit until the key of this time has expired; null if they are below it.</summary>
internal sealed record KeysChanged(long? BlockedBy) : IFeatureInput;
