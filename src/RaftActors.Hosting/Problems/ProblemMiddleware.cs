using System.Diagnostics;
using System.Globalization;
using System.Text.Json;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Mvc;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using RaftActors.Internal.Client.Requests;

namespace RaftActors.Hosting.Problems;

/// <summary>Turns an exception that is a <see cref="Problem"/> into a response, and logs the reason that the response leaves out.</summary>
internal sealed class ProblemMiddleware(
    RequestDelegate next, ILoggerFactory loggers, IHostEnvironment environment, IOptions<ProblemDetailsOptions> options)
{
    private readonly ILogger _log = loggers.CreateLogger("RaftActors.Hosting.ProblemDetails");

    public async Task InvokeAsync(HttpContext context)
    {
        // The header's specification puts the key in quotes, which an endpoint may or may not remove.
        SentCommands sent = SentCommands.Begin(context.Request.Headers["Idempotency-Key"] is [{ } key] ? key.Trim('"') : null);
        try
        {
            await next(context).ConfigureAwait(false);
        }
        catch (Exception e) when (CanAnswer(context, e) && Problem.Of(e) is { } problem)
        {
            Log(context, problem, e);
            await WriteAsync(context, OfWholeRequest(context.Request, sent, problem, e), e).ConfigureAwait(false);
        }
    }

    // An aborted request is left to the server, or to the middleware whose time limit has cancelled it.
    private static bool CanAnswer(HttpContext context, Exception e) =>
        !context.Response.HasStarted && !(e is OperationCanceledException && context.RequestAborted.IsCancellationRequested);

    private static bool IsIdempotent(string method) =>
        HttpMethods.IsGet(method) || HttpMethods.IsHead(method) || HttpMethods.IsPut(method) || HttpMethods.IsDelete(method);

    /// <summary>Turns the problem of the call that has failed into that of the request, which may have sent other commands too.</summary>
    private static Problem OfWholeRequest(HttpRequest request, SentCommands sent, Problem ofCall, Exception e)
    {
        Problem problem = sent.HasOtherThan(e) ? ofCall.BesideAnotherCommand() : ofCall;
        return sent.IsProtectedByKey(e, ofCall.MayApplyTwice) ? problem : problem.WithoutKey(IsIdempotent(request.Method));
    }

    private void Log(HttpContext context, Problem problem, Exception e)
    {
        string? endpoint = context.GetEndpoint()?.DisplayName;
        if (problem.Status == StatusCodes.Status500InternalServerError)
        {
            ProblemLogLines.Failed(_log, e, endpoint, problem.Status);
        }
        else if (problem.RetryAfter is not null || problem.ConcernsOperator)
        {
            ProblemLogLines.NotServed(_log, endpoint, problem.Status, e.Message);
        }
        else
        {
            ProblemLogLines.Refused(_log, endpoint, problem.Status, e.Message);
        }
    }

    private async Task WriteAsync(HttpContext context, Problem problem, Exception e)
    {
        HttpResponse response = context.Response;
        response.Clear();
        response.StatusCode = problem.Status;
        response.Headers.CacheControl = "no-store";
        if (problem.RetryAfter is { } seconds)
        {
            response.Headers.RetryAfter = seconds.ToString(CultureInfo.InvariantCulture);
        }

        // The writer for controllers reports success without writing, unless they have [ApiController] and a formatter fits.
        if (context.RequestServices.GetService<IProblemDetailsService>() is { } service
            && await service.TryWriteAsync(Describe(context, problem, e)).ConfigureAwait(false)
            && (response.HasStarted || response.ContentType is not null))
        {
            return;
        }

        ProblemDetailsContext own = Describe(context, problem, e);
        own.ProblemDetails.Extensions["traceId"] = Activity.Current?.Id ?? context.TraceIdentifier;
        options.Value.CustomizeProblemDetails?.Invoke(own);
        await response.WriteAsJsonAsync(own.ProblemDetails, JsonSerializerOptions.Web, "application/problem+json", CancellationToken.None)
            .ConfigureAwait(false);
    }

    private ProblemDetailsContext Describe(HttpContext context, Problem problem, Exception e)
    {
        ProblemDetails details = new()
        {
            Type = $"urn:raftactors:{problem.Name}",
            Title = problem.Title,
            Status = problem.Status,
            Detail = problem.Detail,
        };
        if (problem.Outcome is not null)
        {
            details.Extensions["outcome"] = problem.Outcome;
        }

        if (environment.IsDevelopment() && problem.Detail != e.Message)
        {
            details.Extensions["exception"] = $"{e.GetType().Name}: {e.Message}";
        }

        return new() { HttpContext = context, ProblemDetails = details, Exception = e };
    }
}
