using RaftActors.Internal.Diagnostics;

namespace RaftActors;

/// <summary>A <see cref="StreamStatus"/> as one JSON object on one line: what <c>raftactors status</c> prints and other tools read. Keys are only ever added.</summary>
public static class StreamStatusJson
{
    /// <summary>Writes <paramref name="status"/> with the memory of this process.</summary>
    /// <param name="status">The status of a stream on one member.</param>
    /// <returns>One line, without a line terminator.</returns>
    public static string Write(StreamStatus status)
    {
        ArgumentNullException.ThrowIfNull(status);
        return OperatorJson.Write(MemberReport.Of(status).WithMemory());
    }
}
