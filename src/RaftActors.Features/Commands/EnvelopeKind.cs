namespace RaftActors.Features.Commands;

/// <summary>What a <see cref="CommandEnvelope"/> says besides the time. The numbers are stored.</summary>
internal enum EnvelopeKind : byte
{
    None = 0,

    /// <summary>The command has an idempotency key. The number is the leader's retention, in ticks.</summary>
    Idempotent = 0x12,

    /// <summary>The timer with this key fires. The number tells it from earlier and later timers with the same key.</summary>
    Timer = 0x13,

    /// <summary>The reader with this name needs the log after the number, or no longer if that is -1. No command follows.</summary>
    Reader = 0x14,
}
