namespace RaftActors.Internal.Client.Requests;

/// <summary>An operator's read of a state on disk. It is an object of its read, so no bytes that a client sends can stand for it.</summary>
/// <param name="Request">For the store.</param>
/// <param name="IsSql">False for a request in the state machine's own format.</param>
/// <param name="IsPreview">It is a change, which this member alone runs and undoes.</param>
internal sealed record OperatorQuery(ReadOnlyMemory<byte> Request, bool IsSql, bool IsPreview)
{
    public const string NotSupported = "The stream does not keep its state in SQLite.";

    /// <summary>Why the store has refused it; the answer is then empty.</summary>
    public string? Rejection { get; set; }
}
