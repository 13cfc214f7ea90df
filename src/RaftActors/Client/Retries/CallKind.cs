namespace RaftActors.Internal.Client.Retries;

/// <summary>What a <see cref="RetryableCall"/> asks for, and therefore why it is safe to repeat.</summary>
internal enum CallKind
{
    /// <summary>A write. Every attempt carries the same serial of a session or idempotency key, so members apply it once.</summary>
    Command,

    /// <summary>A write whose state machine ignores repetitions. It needs no session.</summary>
    IdempotentCommand,

    /// <summary>Opens, keeps alive or closes a session. Repeating it is safe, because a surplus session expires.</summary>
    Session,

    /// <summary>A read of the state machine.</summary>
    Query,

    /// <summary>A read barrier on the local member.</summary>
    Barrier,
}
