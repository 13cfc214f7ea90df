namespace RaftActors.Persistence.Format;

/// <summary>Sizes in bytes. Any stored event, with its ID, fits into the smallest frame of Akka.Remote, 32,000 bytes.</summary>
internal static class Limits
{
    public const int Id = 1024;

    /// <summary>The tags and manifests of one event or snapshot.</summary>
    public const int Metadata = 8000;

    /// <summary>A larger payload is stored as a blob.</summary>
    public const int Inline = 16_000;

    /// <summary>Each part of a blob but the last.</summary>
    public const int Part = 24_000;

    /// <summary>The parts in one read or change of an operator, which no frame limits.</summary>
    public const int PartsForOperator = 40;

    public const int AtomicWrite = 64 << 20;
    public const int EventsInAtomicWrite = 100_000;
    public const int Snapshot = 1 << 30;

    /// <summary>Each is a row that the voters insert while all other writes wait. The limit on bytes would allow 16 million.</summary>
    public const int TagsInAtomicWrite = 500_000;

    /// <summary>The highest offset that an import may bring, so that the counter cannot overflow.</summary>
    public const long Offset = 1L << 62;

    /// <summary>What a frame needs besides a command or a page: actor paths, the session, and the fields of the operation.</summary>
    public const int FrameReserve = 3000;

    /// <summary>A command or a page. The voters are assumed to have frames of at least Akka's default size, or of this node's.</summary>
    public const int Message = 128_000 - FrameReserve;

    /// <summary>The outcomes of a command must fit into <c>max-session-result-bytes</c>.</summary>
    public const int OperationsInCommand = 1000;
}
