using System.Net;
using System.Security.Cryptography;
using Akka.Actor;
using Microsoft.AspNetCore.Authorization;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.HttpResults;
using Microsoft.AspNetCore.Routing;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using RaftActors.Hosting.Dashboard;
using RaftActors.Hosting.Testing;

namespace RaftActors.Hosting;

/// <summary>A live page about the cluster of this node.</summary>
public static class RaftDashboardExtensions
{
    private const string Refusal =
        "This page answers only to browsers on the same machine that ask for localhost. MapRaftDashboard(pattern, allowRemote: true) opens it to others; add RequireAuthorization() then.";

    private const string Permission = "RaftDashboard:AllowLocal";

    private const string RefusalInProduction =
        "Outside of development this page needs RequireAuthorization(), because a proxy on this machine looks like a local browser. "
        + $"If there is no such proxy, set {Permission} to true.";

    private static readonly Lazy<string> Page = new(ReadPage);

    /// <summary>
    /// Serves a read-only page with the nodes, what needs attention, the leader, progress, lag and health of every stream, and elections
    /// and membership changes as they happen. Conventions such as <c>RequireAuthorization()</c> apply to all of it.
    /// </summary>
    /// <remarks>
    /// By default it answers only browsers on the same machine. A proxy there can look like one, so outside of development it also needs
    /// <c>RequireAuthorization()</c>, or the setting <c>RaftDashboard:AllowLocal</c>.
    /// </remarks>
    /// <param name="endpoints">The application.</param>
    /// <param name="pattern">The path of the page; its events are served at <c>events</c> below it.</param>
    /// <param name="allowRemote">True to also serve other machines, and requests through a proxy.</param>
    public static IEndpointConventionBuilder MapRaftDashboard(this IEndpointRouteBuilder endpoints, string pattern = "/raft", bool allowRemote = false)
    {
        ArgumentNullException.ThrowIfNull(endpoints);
        ArgumentNullException.ThrowIfNull(pattern);
        IServiceProvider services = endpoints.ServiceProvider;
        IHostApplicationLifetime lifetime = services.GetRequiredService<IHostApplicationLifetime>();
        DashboardFeed feed = new();

        // Not before: asking for the actor system would start it while the application is still being put together.
        lifetime.ApplicationStarted.Register(
            () => OwnStreams.ShowOn(feed, services.GetRequiredService<ActorSystem>(), lifetime.ApplicationStopping));
        IEndpointConventionBuilder page = endpoints.MapDashboard(pattern, feed, allowRemote);
        return allowRemote ? page : page.AddEndpointFilter((context, next) =>
            MayTrustLoopback(context.HttpContext) ? next(context) : ValueTask.FromResult<object?>(Refuse(RefusalInProduction)));
    }

    /// <summary>Serves the page about whatever the feed is given.</summary>
    internal static IEndpointConventionBuilder MapDashboard(this IEndpointRouteBuilder endpoints, string pattern, DashboardFeed feed, bool allowRemote)
    {
        RouteGroupBuilder group = endpoints.MapGroup(pattern);
        group.MapGet("/", WritePage);
        group.MapGet("/events", (HttpRequest request, CancellationToken cancellationToken) =>
            TypedResults.ServerSentEvents(feed.ReadAsync(TableQuery.Of(request.Query), cancellationToken), "status"));
        if (!allowRemote)
        {
            group.AddEndpointFilter(async (context, next) =>
                IsLocal(context.HttpContext) ? await next(context).ConfigureAwait(false) : Refuse(Refusal));
        }

        return group.ExcludeFromDescription();
    }

    private static ContentHttpResult Refuse(string reason) => TypedResults.Text(reason, statusCode: StatusCodes.Status403Forbidden);

    /// <summary>A proxy that adds no header and names its target as the host, as nginx does, passes for a local browser.</summary>
    private static bool MayTrustLoopback(HttpContext context)
    {
        IServiceProvider services = context.RequestServices;
        return RequiresAuthorization(context.GetEndpoint()!.Metadata)
            || (bool.TryParse(services.GetService<IConfiguration>()?[Permission], out bool isAllowed) && isAllowed)
            || services.GetRequiredService<IHostEnvironment>().IsDevelopment()
            || RaftStreams.Get(services.GetRequiredService<ActorSystem>()).Settings.IsDevelopment == true;
    }

    // A fallback policy does not count: it usually admits every user of the application, and was not chosen for this page.
    private static bool RequiresAuthorization(EndpointMetadataCollection metadata) =>
        metadata.GetMetadata<IAuthorizeData>() is not null && metadata.GetMetadata<IAllowAnonymous>() is null;

    // A proxy on this machine speaks for others. The host's name is checked because a page elsewhere can point a name of its own to 127.0.0.1.
    private static bool IsLocal(HttpContext context)
    {
        string host = context.Request.Host.Host.Trim('[', ']');

        // The requests of WebApplicationFactory have no address. Outside of tests, neither have those of a proxy on a Unix socket.
        bool IsTest() => context.RequestServices.GetService<ActorSystem>() is { } system && TestNode.IsIn(system);
        return (context.Connection.RemoteIpAddress is { } remote ? IPAddress.IsLoopback(remote) : IsTest())
            && !context.Request.Headers.ContainsKey("X-Forwarded-For") && !context.Request.Headers.ContainsKey("Forwarded")
            && (host.Equals("localhost", StringComparison.OrdinalIgnoreCase) || (IPAddress.TryParse(host, out IPAddress? address) && IPAddress.IsLoopback(address)));
    }

    private static IResult WritePage(HttpContext context)
    {
        string nonce = Convert.ToHexString(RandomNumberGenerator.GetBytes(16));
        context.Response.Headers.CacheControl = "no-store";
        context.Response.Headers.XContentTypeOptions = "nosniff";
        context.Response.Headers.ContentSecurityPolicy =
            $"default-src 'none'; connect-src 'self'; script-src 'nonce-{nonce}'; style-src 'nonce-{nonce}'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'";
        return TypedResults.Text(Page.Value.Replace("{nonce}", nonce, StringComparison.Ordinal), "text/html; charset=utf-8");
    }

    private static string ReadPage()
    {
        using Stream page = typeof(RaftDashboardExtensions).Assembly.GetManifestResourceStream("RaftActors.Hosting.dashboard.html")!;
        using StreamReader reader = new(page);
        return reader.ReadToEnd();
    }
}
