using System.Net;
using System.Net.ServerSentEvents;
using System.Text.Json;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using RaftActors.Tests.Shared;

namespace RaftActors.Hosting.Tests;

/// <summary>The live page: what it serves, what its events say, and to whom.</summary>
[Trait("Tier", "Quick")]
public sealed class DashboardSpec
{
    private const string Hostile = "<script>alert(1)</script>";

    [Fact]
    public async Task Page_must_need_nothing_from_elsewhere_and_run_no_script_but_its_own()
    {
        await using HostCluster node = await CounterApp.StartAloneAsync("paged", app => app.MapRaftDashboard("/ops/raft"));
        HttpResponseMessage answer = await node.Http(1).GetAsync("/ops/raft");
        string page = await answer.Content.ReadAsStringAsync();

        Assert.Equal("text/html", answer.Content.Headers.ContentType?.MediaType);
        Assert.DoesNotContain("src=", page, StringComparison.Ordinal);
        Assert.DoesNotContain("href=", page, StringComparison.Ordinal);
        string policy = Assert.Single(answer.Headers.GetValues("Content-Security-Policy"));
        string nonce = page.Split("<script nonce=\"")[1].Split('"')[0];
        Assert.Contains($"default-src 'none'; connect-src 'self'; script-src 'nonce-{nonce}'", policy, StringComparison.Ordinal);
        Assert.DoesNotContain(nonce, await node.Http(1).GetStringAsync("/ops/raft"), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Events_must_carry_the_status_of_a_running_stream_and_its_changes_and_names_as_text()
    {
        await using HostCluster node = await CounterApp.StartAloneAsync(Hostile, app => app.MapRaftDashboard());
        await node.Counter(1, Hostile).ProposeAsync(new Add(1));
        StreamStatus status = await node.Stream(1, Hostile).GetStatusAsync();
        Assert.IsType<MembershipCommitted>(await node.Stream(1, Hostile).ChangeMemberAsync(status.Node, MemberKind.Voter, priority: 5));

        using CancellationTokenSource late = new(Poll.Limit);
        await using Stream events = await node.Http(1).GetStreamAsync("/raft/events", late.Token);
        await foreach (SseItem<string> item in SseParser.Create(events).EnumerateAsync(late.Token))
        {
            Assert.Equal("status", item.EventType);
            Assert.DoesNotContain("<", item.Data, StringComparison.Ordinal);
            JsonElement state = JsonDocument.Parse(item.Data).RootElement;
            JsonElement[] streams = [.. state.GetProperty("streams").EnumerateArray()];
            if (streams is not [{ } stream] || stream.GetProperty("applied").GetInt64() < status.AppliedIndex.Value || !Happened(state, "Members are 1"))
            {
                continue;
            }

            Assert.Equal(Hostile, stream.GetProperty("name").GetString());
            Assert.Equal("Leader", stream.GetProperty("role").GetString());
            Assert.Equal(status.Term.Value, stream.GetProperty("term").GetInt64());
            Assert.Equal(1, stream.GetProperty("leader").GetInt64());
            Assert.True(stream.GetProperty("ready").GetBoolean());
            return;
        }

        Assert.Fail("The events ended.");
    }

    [Fact]
    public async Task Page_must_answer_to_this_machine_only_unless_it_is_allowed_more()
    {
        await using HostCluster node = await CounterApp.StartAloneAsync("guarded", app =>
        {
            app.MapRaftDashboard();
            app.MapRaftDashboard("/open", allowRemote: true);
            app.MapRaftDashboard("/elsewhere", allowRemote: true).RequireHost("raft.example");
        });

        Assert.Equal(HttpStatusCode.OK, await StatusOfAsync("/raft"));
        foreach (string path in new[] { "/raft", "/raft/events" })
        {
            Assert.Equal(HttpStatusCode.Forbidden, await StatusOfAsync(path, r => r.Headers.Host = "raft.example"));
            Assert.Equal(HttpStatusCode.Forbidden, await StatusOfAsync(path, r => r.Headers.Add("X-Forwarded-For", "192.0.2.1")));
        }

        Assert.Equal(HttpStatusCode.OK, await StatusOfAsync("/open", r => r.Headers.Host = "raft.example"));

        // What the application demands of the page holds for its events too.
        Assert.Equal(HttpStatusCode.NotFound, await StatusOfAsync("/elsewhere"));
        Assert.Equal(HttpStatusCode.NotFound, await StatusOfAsync("/elsewhere/events"));

        async Task<HttpStatusCode> StatusOfAsync(string path, Action<HttpRequestMessage>? change = null)
        {
            using HttpRequestMessage request = new(HttpMethod.Get, path);
            change?.Invoke(request);
            using HttpResponseMessage answer = await node.Http(1).SendAsync(request, HttpCompletionOption.ResponseHeadersRead);
            return answer.StatusCode;
        }
    }

    // The client's request is what nginx sends for a bare proxy_pass: from loopback, for loopback, and without a further header.
    [Theory]
    [Trait("Tier", "Full")]
    [InlineData("Production", "/raft", HttpStatusCode.Forbidden)]
    [InlineData("Production", "/raft/events", HttpStatusCode.Forbidden)]
    [InlineData("Staging", "/anonymous", HttpStatusCode.Forbidden)]
    [InlineData("Production", "/authorized/events", HttpStatusCode.OK)]
    [InlineData("Production", "/open", HttpStatusCode.OK)]
    [InlineData("Development", "/raft", HttpStatusCode.OK)]
    public async Task Proxy_on_this_machine_must_need_authorization_or_a_permission_outside_of_development(
        string environment, string path, HttpStatusCode expected)
    {
        await using HostCluster node = new(1, Configure, akka => akka.WithRaftStream<Counter>("counter"))
        {
            Endpoints = app =>
            {
                app.UseAuthorization();
                app.MapRaftDashboard();
                app.MapRaftDashboard("/authorized").RequireAuthorization(policy => policy.RequireAssertion(_ => true));
                app.MapRaftDashboard("/anonymous").RequireAuthorization().AllowAnonymous();
                app.MapRaftDashboard("/open", allowRemote: true);
            },
        };
        await node.StartAsync(1);

        using HttpResponseMessage answer = await node.Http(1).GetAsync(path, HttpCompletionOption.ResponseHeadersRead);

        Assert.Equal(expected, answer.StatusCode);

        void Configure(IHostApplicationBuilder host)
        {
            host.Environment.EnvironmentName = environment;
            host.Configuration["RaftDashboard:AllowLocal"] = null;
            host.Services.AddSingleton(host.Environment).AddAuthorization();
        }
    }

    private static bool Happened(JsonElement state, string text) =>
        state.GetProperty("events").EnumerateArray().Any(e => e.GetProperty("text").GetString() == text);
}
