using System.Reflection;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Mvc;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using RaftActors.Internal.Client.Codecs;

namespace RaftActors.Hosting.Tests.Problems;

/// <summary>The response to every exception, in each kind of web application. The endpoints throw what they are given.</summary>
[Trait("Tier", "Quick")]
public sealed class ProblemDetailsSpec
{
    private const string Secret = "node 2 at 10.0.0.2";

    [Fact]
    public async Task Every_failure_must_have_its_status_outcome_and_advice()
    {
        (Exception Failure, string Summary)[] table =
        [
            (Failed(new NotLeader(new NodeId(2), Secret)), "503 unavailable not-applied 1"),
            (Failed(new Overloaded(Secret)), "503 overloaded not-applied 1"),
            (Failed(new OutcomeUnknown(Secret)), "503 outcome-unknown unknown -"),
            (Failed(new CommittedNotApplied(new LogIndex(7), new Term(1), Secret)), "500 internal-error unknown -"),
            (Refused(RefusalCode.EntryTooLarge), "413 too-large not-applied -"),
            (Refused(RefusalCode.Stopping), "503 unavailable not-applied 1"),
            (Refused(RefusalCode.Invalid), "500 internal-error not-applied -"),
            (Refused(RefusalCode.SessionExpired), "503 outcome-unknown unknown -"),
            (Refused(RefusalCode.SessionResultForgotten), "500 internal-error applied -"),
            (Refused(RefusalCode.VersionNotEffective), "503 upgrading not-applied 5"),
            (Record.Exception(() => ObjectCodec.ThrowIfFailure(ObjectCodec.EncodeRefusal(RefusalCode.VersionNotEffective, Secret))),
                "409 idempotency-key-in-use unknown 5"),
            (New<ProposalCanceledException>(true, CancellationToken.None), "503 unavailable not-applied 1"),
            (New<ProposalCanceledException>(false, CancellationToken.None), "503 outcome-unknown unknown -"),
            (New<QueryFailedException>(new ReadFailed(Secret, NodeId.None, CanRetry: true)), "503 unavailable - 1"),
            (New<QueryFailedException>(new ReadFailed(Secret, NodeId.None, CanRetry: false)), "500 internal-error - -"),
            (New<LogCompactedException>(Secret, new LogIndex(1), new LogIndex(9)), "410 position-gone - -"),
            (New<SessionNotOpenedException>(new StreamId(1), Secret, null), "503 unavailable not-applied 1"),
            (New<RaftSerializationException>(Secret, null), "500 internal-error not-applied -"),
            (ObjectCodec.DecodeRejection(ObjectCodec.EncodeRejection($"SQLite Error 19: 'UNIQUE constraint failed: {Secret}'.")),
                "422 rejected not-applied -"),
            (new RaftActorsException(Secret), "503 unavailable - 1"),
            (new RaftConfigurationException("key", Secret, "must not"), "500 internal-error - -"),
        ];
        await using Site site = await Site.StartAsync();
        foreach ((Exception failure, string summary) in table)
        {
            Reply reply = await site.ThrowAsync(failure);
            Assert.Equal(summary, reply.Summary);
            Assert.DoesNotContain("node 2", reply.Body, StringComparison.Ordinal);
        }

        foreach (ProposalFailedException refused in Enum.GetValues<RefusalCode>().Select(code => Refused(code)))
        {
            Assert.Equal(refused.IsCertainlyNotApplied, (await site.ThrowAsync(refused))["outcome"] == "not-applied");
        }
    }

    [Fact]
    public async Task An_unknown_outcome_must_invite_a_retry_only_if_the_request_is_idempotent()
    {
        await using Site site = await Site.StartAsync();
        Exception unknown = Failed(new OutcomeUnknown(Secret));

        Assert.Null((await site.ThrowAsync(unknown)).RetryAfter);
        Assert.Null((await site.ThrowAsync(unknown, key: "that the endpoint ignores")).RetryAfter);
        Assert.Equal(1, (await site.ThrowAsync(unknown, "PUT /minimal")).RetryAfter);
    }

    [Fact]
    public async Task The_exceptions_of_the_application_must_reach_its_own_handler()
    {
        await using Site site = await Site.StartAsync();
        Exception[] own = [new ArgumentException("own"), new TimeoutException(), new OperationCanceledException(), new OwnException()];
        foreach (Exception failure in own)
        {
            Assert.Equal($"418 {failure.GetType().Name}", (await site.ThrowAsync(failure)).Summary);
        }

        Assert.Equal("200 begun RaftActorsException", (await site.ThrowAsync(new RaftActorsException("late"), "GET /late")).Summary);
    }

    [Theory]
    [InlineData("Production", false)]
    [InlineData("Production", true)]
    [InlineData("Development", true)]
    public async Task Minimal_apis_and_controllers_must_answer_alike(string environment, bool hasService)
    {
        await using Site site = await Site.StartAsync(environment, hasService);
        foreach (string path in new[] { "/minimal", "/api", "/plain" })
        {
            foreach (string? accept in new[] { null, "application/json", "text/html" })
            {
                Reply reply = await site.ThrowAsync(Failed(new Overloaded(Secret)), $"POST {path}", accept: accept);

                Assert.Equal("503 overloaded not-applied 1", reply.Summary);
                Assert.NotNull(reply["traceId"]);
                Assert.Equal(hasService ? "east" : null, reply["region"]);
                Assert.Equal(environment == "Development", reply.Body.Contains(Secret, StringComparison.Ordinal));
            }
        }
    }

    private static ProposalFailedException Failed(ProposalAnswer answer) => New<ProposalFailedException>(answer);

    private static ProposalFailedException Refused(RefusalCode code, string reason = Secret) => Failed(new ProposalRefused(code, reason));

    private static T New<T>(params object?[] arguments) =>
        (T)Activator.CreateInstance(typeof(T), BindingFlags.Instance | BindingFlags.NonPublic, null, arguments, null)!;

    private sealed class OwnException() : RaftActorsException("own");

    public sealed class Site : IAsyncDisposable
    {
        private WebApplication _app = null!;
        private HttpClient _http = null!;
        private Exception _failure = null!;

        public static async Task<Site> StartAsync(string environment = "Production", bool hasService = false)
        {
            Site site = new();
            WebApplicationBuilder builder = WebApplication.CreateBuilder(new WebApplicationOptions { EnvironmentName = environment });
            builder.WebHost.UseUrls("http://127.0.0.1:0");
            builder.Logging.ClearProviders();
            builder.Services.AddSingleton(site).AddControllers().AddApplicationPart(typeof(Site).Assembly);
            if (hasService)
            {
                builder.Services.AddProblemDetails(o => o.CustomizeProblemDetails = c => c.ProblemDetails.Extensions["region"] = "east");
            }

            WebApplication app = site._app = builder.Build();
            app.Use(OwnHandlerAsync);
            app.UseRaftProblemDetails();
            app.Map("/minimal", site.Throw);
            app.Map("/late", async context =>
            {
                await context.Response.WriteAsync("begun ");
                site.Throw();
            });
            app.MapControllers();
            await app.StartAsync();
            site._http = new HttpClient { BaseAddress = new Uri(app.Urls.First()) };
            return site;
        }

        public void Throw() => throw _failure;

        public async ValueTask DisposeAsync()
        {
            _http.Dispose();
            await _app.DisposeAsync();
        }

        internal Task<Reply> ThrowAsync(Exception failure, string line = "POST /minimal", string? key = null, string? accept = null)
        {
            _failure = failure;
            return Reply.OfAsync(_http, line, key, accept);
        }

        private static async Task OwnHandlerAsync(HttpContext context, RequestDelegate next)
        {
            try
            {
                await next(context);
            }
            catch (Exception e)
            {
                if (!context.Response.HasStarted)
                {
                    context.Response.StatusCode = StatusCodes.Status418ImATeapot;
                }

                await context.Response.WriteAsync(e.GetType().Name);
            }
        }
    }
}

[ApiController]
public sealed class AnnotatedController(ProblemDetailsSpec.Site site) : ControllerBase
{
    [HttpPost("/api")]
    public void Post() => site.Throw();
}

public sealed class PlainController(ProblemDetailsSpec.Site site) : ControllerBase
{
    [HttpPost("/plain")]
    public void Post() => site.Throw();
}
