using RaftActors.Internal.Client.Codecs;
using RaftActors.Internal.Members.FsmCaller;

namespace RaftActors.TestKit.Replay;

/// <summary>How a command or a query has ended.</summary>
/// <param name="Value">The encoded result, answer or rejection; null if it has thrown.</param>
/// <param name="Failure">What it has thrown, in words.</param>
/// <param name="Cause">The exception, if it is known.</param>
internal sealed record Reply(byte[]? Value, string? Failure = null, Exception? Cause = null)
{
    /// <summary>Why the result of an applied command could not be encoded; null for any other reply.</summary>
    public string? EncodingFailure
    {
        get
        {
            try
            {
                ObjectCodec.ThrowIfFailure(Value);
                return null;
            }
            catch (Exception e) when (e is RaftSerializationException or ProposalFailedException)
            {
                return (e as RaftSerializationException)?.Message;
            }
        }
    }

    public static Reply Of(Exception thrown) => new(null, CommandFailure.Summarize(thrown, thrown.Message), thrown);

    /// <summary>Any two failures match, because the runtime rewords exceptions.</summary>
    public bool Matches(Reply other) =>
        Value is null || other.Value is null ? Value == other.Value : EncodedValues.AreEqual(Value, other.Value);

    public override string ToString() =>
        Value is null ? $"an exception ({Failure})"
        : EncodingFailure is not null ? "a value that cannot be returned"
        : EncodedValues.Show(Value);
}
