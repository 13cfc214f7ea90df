using RaftActors.Internal.Client.Codecs;
using RaftActors.Internal.Values;

namespace RaftActors.TestKit.Replay;

/// <summary>Compares and prints encoded results, answers and events.</summary>
internal static class EncodedValues
{
    public static bool AreEqual(byte[] expected, byte[] actual) => expected is [ValueFormat.Kind, ..] && actual is [ValueFormat.Kind, ..]
        ? ValueDigest.Of(expected, EqualityMode.Content) == ValueDigest.Of(actual, EqualityMode.Content)
        : expected.AsSpan().SequenceEqual(actual);

    // The reason for a rejection is a sentence of its own.
    public static string Show(byte[] value) =>
        ObjectCodec.IsRejection(value) ? $"\"{ObjectCodec.Describe(value)}\"" : ObjectCodec.Describe(value);
}
