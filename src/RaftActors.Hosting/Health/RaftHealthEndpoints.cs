using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Diagnostics.HealthChecks;
using Microsoft.AspNetCore.Routing;

namespace RaftActors.Hosting;

/// <summary>Health checks where load balancers and orchestrators look for them.</summary>
public static class RaftHealthEndpoints
{
    /// <summary>
    /// Maps three endpoints: <c>/health/live</c> (restart the process when this keeps failing), <c>/health/ready</c> (send requests
    /// elsewhere while this fails), and <c>/health</c> with every check of the application. The first two take all checks with the tags
    /// "live" and "ready". The services need <c>AddHealthChecks()</c>.
    /// </summary>
    /// <param name="endpoints">The application.</param>
    /// <param name="pattern">The prefix of the paths.</param>
    public static IEndpointConventionBuilder MapRaftHealthChecks(this IEndpointRouteBuilder endpoints, string pattern = "/health")
    {
        ArgumentNullException.ThrowIfNull(endpoints);
        RouteGroupBuilder group = endpoints.MapGroup(pattern);
        group.MapHealthChecks("/");
        group.MapHealthChecks("/live", new HealthCheckOptions { Predicate = check => check.Tags.Contains("live") });
        group.MapHealthChecks("/ready", new HealthCheckOptions { Predicate = check => check.Tags.Contains("ready") });
        return group;
    }
}
