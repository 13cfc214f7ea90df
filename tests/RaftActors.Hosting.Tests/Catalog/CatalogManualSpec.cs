using System.Net;
using Akka.Hosting;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Logging;
using RaftActors.Tests.Shared;

namespace RaftActors.Hosting.Tests.Catalog;

/// <summary>The manual's program with a catalog, on Kestrel and real files.</summary>
[Trait("Tier", "Quick")]
public sealed class CatalogManualSpec
{
    [Fact]
    public async Task Program_of_the_manual_must_create_use_list_and_delete_streams()
    {
        await using InProcessCluster node = new(1);
        WebApplicationBuilder builder = WebApplication.CreateBuilder(new WebApplicationOptions
        {
            ContentRootPath = node.Folder.Path,
            Args = ["--Raft:NodeId=1", $"--Raft:Nodes:1={node.Address(1)}", $"--Raft:DataPath={node.DataOf(1)}"],
        });
        builder.Configuration["Raft:Hocon"] = node.Timeouts;
        builder.WebHost.UseUrls("http://127.0.0.1:0");
        builder.Logging.ClearProviders();

        builder.Services.AddAkka("bank", akka => akka.WithRaft(builder.Configuration.GetSection("Raft")));
        builder.Services.AddRaftCatalog<Account, Deposit>("accounts");

        WebApplication app = builder.Build();
        app.MapPut("/{name}", async (string name, RaftCatalog<Deposit> accounts) => (await accounts.CreateAsync(name)).Name);
        app.MapGet("/", async (RaftCatalog<Deposit> accounts) => (await accounts.ListAsync()).Select(account => account.Name));
        app.MapDelete("/{name}", (string name, RaftCatalog<Deposit> accounts) => accounts.DeleteAsync(name));
        app.MapPost("/{name}/{amount}", async (string name, long amount, RaftCatalog<Deposit> accounts) =>
            await accounts.FindAsync(name) is { } found ? Results.Ok(await found.ProposeAsync(new Deposit(amount))) : Results.NotFound());

        await using (app)
        {
            await app.StartAsync();
            using HttpClient client = new() { BaseAddress = new Uri(app.Urls.First()) };
            async Task<string> SendAsync(string method, string path)
            {
                using HttpRequestMessage request = new(new HttpMethod(method), path);
                using HttpResponseMessage answer = await client.SendAsync(request);
                return answer.StatusCode == HttpStatusCode.OK ? await answer.Content.ReadAsStringAsync() : $"{answer.StatusCode}";
            }

            Assert.Equal("NotFound", await SendAsync("POST", "/bob/1"));
            Assert.Equal("bob", await SendAsync("PUT", "/bob"));
            Assert.Equal("ann", await SendAsync("PUT", "/ann"));
            Assert.Equal("5", await SendAsync("POST", "/bob/5"));
            Assert.Equal("bob", await SendAsync("PUT", "/bob"));
            Assert.Equal("7", await SendAsync("POST", "/bob/2"));
            Assert.Equal("""["ann","bob"]""", await SendAsync("GET", "/"));
            Assert.Equal("true", await SendAsync("DELETE", "/bob"));
            Assert.Equal("false", await SendAsync("DELETE", "/bob"));
            Assert.Equal("NotFound", await SendAsync("POST", "/bob/1"));
            await app.StopAsync();
        }
    }
}
