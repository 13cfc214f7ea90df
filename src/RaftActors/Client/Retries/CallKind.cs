namespace RaftActors.Internal.Client.Retries;

/// <summary>What a <see cref="Call"/> asks for, and therefore why it is safe to repeat.</summary>
internal enum CallKind
{
    /// <summary>A write. Every attempt carries the same serial of a session or idempotency key, so members apply it once.</summary>
    Command,

    /// <summary>A write whose state machine ignores repetitions. It needs no session.</summary>
    IdempotentCommand,

    /// <summary>Opens, keeps or closes a session. A surplus session expires.</summary>
    Session,

    /// <summary>A read of the state machine.</summary>
    Query,

    /// <summary>A read barrier on the local member.</summary>
    Barrier,
}
