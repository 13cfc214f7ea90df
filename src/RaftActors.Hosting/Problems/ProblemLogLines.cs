using Microsoft.Extensions.Logging;

namespace RaftActors.Hosting.Problems;

/// <summary>The log lines about requests. They bypass Akka's loggers, so that they keep the request's scope and trace.</summary>
internal static partial class ProblemLogLines
{
    [LoggerMessage(860, LogLevel.Error, "{Endpoint} is answered with {StatusCode}.")]
    public static partial void Failed(ILogger log, Exception cause, string? endpoint, int statusCode);

    [LoggerMessage(861, LogLevel.Warning, "{Endpoint} is answered with {StatusCode}: {Reason}")]
    public static partial void NotServed(ILogger log, string? endpoint, int statusCode, string reason);

    [LoggerMessage(862, LogLevel.Debug, "{Endpoint} is refused with {StatusCode}: {Reason}")]
    public static partial void Refused(ILogger log, string? endpoint, int statusCode, string reason);
}
