using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.DependencyInjection;
using RaftActors.Hosting.Problems;

namespace RaftActors.Hosting;

/// <summary>HTTP responses for the exceptions of streams, catalogs and locks.</summary>
public static class RaftProblemDetailsExtensions
{
    /// <summary>
    /// Answers this library's exceptions with RFC 9457 problem details, and lets all others pass. A rejection is 422 with the state
    /// machine's reason. An outage is 503, with <c>Retry-After</c> if the request may be repeated. For a command, the member <c>outcome</c>
    /// is <c>not-applied</c>, <c>applied</c> or <c>unknown</c>. docs/reference/http.md lists all responses.
    /// </summary>
    /// <remarks>
    /// Call it after <c>UseExceptionHandler</c>, which would otherwise catch the exceptions first. The response is written by the
    /// <c>IProblemDetailsService</c> if there is one, so <c>AddProblemDetails</c> can customize it.
    /// </remarks>
    /// <param name="app">The application.</param>
    public static IApplicationBuilder UseRaftProblemDetails(this IApplicationBuilder app)
    {
        ArgumentNullException.ThrowIfNull(app);
        return app.Use(next => ActivatorUtilities.CreateInstance<ProblemMiddleware>(app.ApplicationServices, next).InvokeAsync);
    }
}
