using RaftActors.Internal.Operations.Requests;

namespace RaftActors.Administration;

/// <summary>A request of an operator to <c>/user/raft</c> of a node, over Akka.Remote.</summary>
/// <param name="Verb">What is wanted: one of <see cref="AdminVerbs"/> with its words.</param>
internal sealed record AdminRequest(string Verb)
{
    /// <summary>Asks for one status line per stream.</summary>
    public const string Status = "status";

    /// <summary>The same without state hashes, which may be expensive.</summary>
    public const string Probe = "probe";
}

/// <summary>The answer to an <see cref="AdminRequest"/>.</summary>
/// <param name="Accepted">False when the request is not known, or not allowed.</param>
/// <param name="Lines">JSON objects, or the reason for a refusal.</param>
internal sealed record AdminReply(bool Accepted, IReadOnlyList<string> Lines)
{
    /// <summary>A part of a backup; empty in every other reply.</summary>
    public ReadOnlyMemory<byte> Data { get; init; }
}
