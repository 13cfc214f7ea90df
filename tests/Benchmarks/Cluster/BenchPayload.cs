namespace RaftActors.Bench;

/// <summary>What the clients of a benchmark propose.</summary>
internal enum BenchPayload
{
    /// <summary>The same bytes again and again.</summary>
    Bytes,

    /// <summary>Bytes that the application makes of objects, and reads, itself.</summary>
    Serialized,

    /// <summary>Objects, to a typed state machine.</summary>
    Objects,
}
