using System.Text;
using System.Text.Json;
using RaftActors.Administration;
using RaftActors.Internal.Diagnostics;
using RaftActors.Internal.Host;

namespace RaftActors.Internal.Operations.Nodes;

/// <summary>
/// The status of all streams of a node, in replies that fit into a frame of Akka.Remote. The request <c>status</c> gives the first page.
/// A page that is not the last ends with a JSON object of its own that names the stream to go on with: <c>status 156</c>.
/// </summary>
internal static class StatusPages
{
    private const string Next = "next_stream_id";
    private const int BytesOfMarker = 200;
    private const int StreamsAtATime = 64;

    // Half of what a connection carries by default on either side: the asking one has a limit of its own.
    private const int PageBytes = 120_000;

    /// <summary>The page that begins with the stream that the words name, or the first.</summary>
    public static Task<AdminReply> Read(RaftStreams streams, string[] words, bool withHashes) =>
        words.Length < 2 && AdminWords.Number<uint>(words.FirstOrDefault("0")) is { } first
            ? ReadAsync(streams, new StreamId(first), withHashes)
            : AdminWords.Malformed;

    private static async Task<AdminReply> ReadAsync(RaftStreams streams, StreamId first, bool withHashes)
    {
        RaftStream[] left = [.. streams.All.Where(s => s.Id.Value >= first.Value).OrderBy(s => s.Id)];
        int room = Math.Min(PageBytes, streams.Environment.MaxFrameBytes) - BytesOfMarker;
        List<string> lines = [];
        for (int i = 0; i < left.Length; i += StreamsAtATime)
        {
            RaftStream[] asked = [.. left.Skip(i).Take(StreamsAtATime)];
            foreach (StreamStatus status in await StatusSurvey.AskAsync(asked, withHashes).ConfigureAwait(false))
            {
                string line = OperatorJson.Write(NodeReports.Of(status, streams).WithMemory());
                room -= Encoding.UTF8.GetByteCount(line) + sizeof(int);
                if (room < 0 && lines.Count > 0)
                {
                    lines.Add($"{{\"{Next}\":{status.Stream},\"streams_left\":{left.Length - lines.Count}}}");
                    return new AdminReply(true, lines);
                }

                lines.Add(line);
            }
        }

        return new AdminReply(true, lines);
    }

    /// <summary>The stream to go on with; null when the page is the last. Its last line, which says so, is taken out.</summary>
    public static StreamId? TakeNext(List<string> lines)
    {
        if (lines.Count == 0 || !lines[^1].StartsWith($"{{\"{Next}\":", StringComparison.Ordinal))
        {
            return null;
        }

        using JsonDocument marker = JsonDocument.Parse(lines[^1]);
        lines.RemoveAt(lines.Count - 1);
        return new StreamId(marker.RootElement.GetProperty(Next).GetUInt32());
    }
}
