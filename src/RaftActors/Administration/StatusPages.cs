using System.Globalization;
using System.Text;
using System.Text.Json;

namespace RaftActors.Administration;

/// <summary>
/// The status of all streams of a node, in replies that fit into a frame of Akka.Remote. The request <c>status</c> gives the first page, as
/// it always did; a page that is not the last ends with a JSON object of its own that names the stream to go on with: <c>status 156</c>. So
/// an older client gets what fits, and is told that there is more; and an older node, whose only page is the whole, is asked nothing that
/// it does not know.
/// </summary>
internal static class StatusPages
{
    private const string Next = "next_stream_id";
    private const int BytesOfMarker = 200;
    private const int StreamsAtATime = 64;

    // Half of what a connection carries by default on either side: the asking one has a limit of its own.
    private const int PageBytes = 120_000;

    /// <summary>Where a request for status begins; null when it is another request.</summary>
    public static (StreamId First, bool IsProbe)? Start(string request) => request.Split(' ', 2) switch
    {
        [AdminRequest.Status or AdminRequest.Probe] and [var verb] => (new StreamId(0), verb == AdminRequest.Probe),
        [AdminRequest.Status or AdminRequest.Probe, _] and [var verb, var id]
            when uint.TryParse(id, NumberStyles.None, CultureInfo.InvariantCulture, out uint first) =>
            (new StreamId(first), verb == AdminRequest.Probe),
        _ => null,
    };

    /// <summary>The page that begins with this stream.</summary>
    public static async Task<AdminReply> ReadAsync(RaftStreams streams, StreamId first, bool isProbe, int maxFrameBytes)
    {
        RaftStream[] left = [.. streams.All.Where(s => s.Id.Value >= first.Value).OrderBy(s => s.Id)];
        int room = Math.Min(PageBytes, maxFrameBytes) - BytesOfMarker;
        List<string> lines = [];
        for (int i = 0; i < left.Length; i += StreamsAtATime)
        {
            IEnumerable<Task<StreamStatus>> asked = left.Skip(i).Take(StreamsAtATime).Select(s => s.RequestStatus(!isProbe).Task);
            foreach (StreamStatus status in await Task.WhenAll(asked).ConfigureAwait(false))
            {
                string line = StreamStatusJson.Write(status);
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
