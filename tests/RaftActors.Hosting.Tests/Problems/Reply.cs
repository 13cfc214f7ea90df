using System.Text.Json.Nodes;

namespace RaftActors.Hosting.Tests.Problems;

/// <summary>A response as a client of the API reads it.</summary>
internal sealed record Reply(int Status, string? MediaType, double? RetryAfter, string Body)
{
    public string? this[string member] => JsonNode.Parse(Body)![member]?.ToString();

    /// <summary>Status, type, outcome and <c>Retry-After</c>, with a dash for what is absent.</summary>
    public string Summary => MediaType == "application/problem+json" && this["status"] == $"{Status}"
        ? $"{Status} {this["type"]!.Replace("urn:raftactors:", "")} {this["outcome"] ?? "-"} {RetryAfter?.ToString() ?? "-"}"
        : $"{Status} {Body}";

    public static async Task<Reply> OfAsync(HttpClient http, string line, string? key = null, string? accept = null)
    {
        using HttpRequestMessage request = new(new HttpMethod(line.Split(' ')[0]), line.Split(' ')[1]);
        foreach ((string name, string? value) in new[] { ("Idempotency-Key", key), ("Accept", accept) }.Where(h => h.Item2 is not null))
        {
            request.Headers.Add(name, value);
        }

        using HttpResponseMessage response = await http.SendAsync(request);
        string body = await response.Content.ReadAsStringAsync();
        double? retryAfter = response.Headers.RetryAfter?.Delta?.TotalSeconds;
        return new((int)response.StatusCode, response.Content.Headers.ContentType?.MediaType, retryAfter, body);
    }
}
