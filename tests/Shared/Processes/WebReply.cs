using System.Net;
using System.Text.Json;
using Xunit;

namespace RaftActors.Tests.Shared.Processes;

/// <summary>A web server's answer.</summary>
internal sealed record WebReply(HttpStatusCode Status, string Body)
{
    public bool IsSuccess => (int)Status is >= 200 and < 300;

    public T As<T>()
    {
        Assert.True(Status == HttpStatusCode.OK, ToString());
        return JsonSerializer.Deserialize<T>(Body, JsonSerializerOptions.Web)!;
    }
}
