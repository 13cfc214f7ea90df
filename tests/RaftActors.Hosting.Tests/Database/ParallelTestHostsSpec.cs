extern alias AccountsExample;

using AccountsExample::Accounts;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Mvc.Testing;
using Microsoft.EntityFrameworkCore;
using Microsoft.Extensions.DependencyInjection;
using RaftActors.EntityFrameworkCore;

namespace RaftActors.Hosting.Tests.Database;

/// <summary>Two test hosts of examples/EfCore/Accounts, with an endpoint whose context knows only the name of the database.</summary>
public sealed class ParallelTestHostsSpec
{
    [Fact]
    public async Task Context_without_services_must_reach_the_host_of_its_request()
    {
        await using WebApplicationFactory<AccountsDb> factory = new();
        HttpClient[] clients = await Task.WhenAll(Task.Run(Start), Task.Run(Start));

        Assert.Equal("1", await clients[0].GetStringAsync("/role/first"));
        Assert.Equal("2", await clients[0].GetStringAsync("/role/second"));
        Assert.Equal("1", await clients[1].GetStringAsync("/role/third"));

        HttpClient Start()
        {
            WebApplicationFactory<AccountsDb> app;
            lock (factory)
            {
                app = factory.WithWebHostBuilder(web => web.ConfigureServices(
                    services => services.AddRaftTestNode().AddSingleton<IStartupFilter, RoleEndpoint>()));
            }

            return app.CreateClient();
        }
    }

    /// <summary>Adds a role, and answers with the number of roles.</summary>
    private sealed class RoleEndpoint : IStartupFilter
    {
        public Action<IApplicationBuilder> Configure(Action<IApplicationBuilder> next) => app => next(app.Map("/role", role => role.Run(
            async request =>
            {
                await using AccountsDb db = new(new DbContextOptionsBuilder<AccountsDb>().UseRaft("accounts").Options);
                db.Roles.Add(new(request.Request.Path.ToString()));
                await db.SaveChangesAsync();
                await request.Response.WriteAsync($"{await db.Roles.CountAsync()}");
            })));
    }
}
