namespace RaftActors.Determinism.Substitutes;

/// <summary>The IDs of traces and spans, from the seed. They travel in packets.</summary>
[Replaces("System.Diagnostics.Activity", "System.Diagnostics.ActivityTraceId")]
public static class SpanIds
{
    public static void SetToRandomBytes(Span<byte> id) => Randomness.GetBytes(id.Length).CopyTo(id);

    /// <summary>The first hierarchical ID. Only the first run of a process would draw it.</summary>
    public static long GetRandomNumber() => 0;
}
