using System.Text.Json.Serialization;

namespace RaftActors.Internal.Operations.State;

/// <summary>How a <see cref="StateRequest"/> has ended. It travels as JSON, and is extend-only.</summary>
/// <param name="Kind">What is certain.</param>
/// <param name="Text">The summary of a change, or the reason for a failure.</param>
/// <param name="Index">The entry that has applied a change.</param>
internal sealed record StateOutcome(StateOutcomeKind Kind, string Text, long Index = 0)
{
    /// <summary>The answer to a read or a preview.</summary>
    [JsonIgnore]
    public ReadOnlyMemory<byte> Data { get; init; }
}

/// <summary>The numbers are part of the wire format.</summary>
internal enum StateOutcomeKind
{
    /// <summary>A change may have been applied, or may still be.</summary>
    Unknown = 0,
    Done = 1,

    /// <summary>The state machine has rejected it. That holds for all attempts with its key.</summary>
    Rejected = 2,

    /// <summary>This attempt has had no effect, and another would fare no better.</summary>
    Refused = 3,

    /// <summary>This attempt has had no effect. Another member, or a later attempt, may succeed.</summary>
    Unavailable = 4,
}
