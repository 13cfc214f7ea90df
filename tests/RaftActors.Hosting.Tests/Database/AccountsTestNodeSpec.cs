extern alias AccountsExample;

using System.Net;
using System.Net.Http.Json;
using AccountsExample::Accounts;
using Akka.Hosting;
using Microsoft.AspNetCore.Mvc.Testing;
using Microsoft.EntityFrameworkCore;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using RaftActors.EntityFrameworkCore;
using RaftActors.Hosting.Tests.Testing;
using RaftActors.Tests.Shared;

namespace RaftActors.Hosting.Tests.Database;

/// <summary>examples/EfCore/Accounts on a test node. Its appsettings.json has three nodes and a data folder, and no node ID.</summary>
public sealed class AccountsTestNodeSpec
{
    [Fact]
    public async Task User_must_read_the_note_that_they_have_written()
    {
        await using WebApplicationFactory<AccountsDb> factory = new();
        HttpClient http = factory.WithWebHostBuilder(web => web.ConfigureServices(services => services.AddRaftTestNode())).CreateClient();
        var ann = new { Email = "ann@example.com", Password = "Correct-horse-7" };

        (await http.PostAsJsonAsync("/register", ann)).EnsureSuccessStatusCode();
        (await http.PostAsJsonAsync("/login?useCookies=true", ann)).EnsureSuccessStatusCode();
        (await http.PostAsJsonAsync("/notes", new { Text = "Buy milk" })).EnsureSuccessStatusCode();

        Assert.Contains("Buy milk", await http.GetStringAsync("/notes"));
    }

    [Fact]
    public async Task Users_must_have_notes_of_their_own_and_none_in_the_configured_folder()
    {
        using TemporaryFolder real = new();
        string temporary;
        await using (WebApplicationFactory<AccountsDb> factory = new())
        {
            WebApplicationFactory<AccountsDb> app = factory.WithWebHostBuilder(web => web
                .UseSetting("Raft:NodeId", "1").UseSetting("Raft:DataPath", real.File("data"))
                .ConfigureServices(services => services.AddRaftTestNode()));
            (HttpClient ann, HttpClient bob) = (await LogInAsync(app, "ann@example.com"), await LogInAsync(app, "bob@example.com"));
            Note note = (await (await ann.PostAsJsonAsync("/notes", new { Text = "Buy milk" })).Content.ReadFromJsonAsync<Note>())!;

            Assert.Equal(HttpStatusCode.BadRequest, (await ann.PostAsJsonAsync("/notes", new { })).StatusCode);
            Assert.Equal("[]", await bob.GetStringAsync("/notes"));
            Assert.Equal(HttpStatusCode.NotFound, (await bob.DeleteAsync($"/notes/{note.Id}")).StatusCode);
            Assert.Equal(HttpStatusCode.NoContent, (await ann.DeleteAsync($"/notes/{note.Id}")).StatusCode);
            Assert.Equal("[]", await ann.GetStringAsync("/notes"));
            temporary = TestNodeSpec.FolderOf(app.Services);
            Assert.True(Directory.Exists(temporary));
        }

        Assert.False(Directory.Exists(temporary));
        Assert.Empty(Directory.GetFileSystemEntries(real.Path));
    }

    [Fact]
    public async Task Test_node_may_precede_the_actor_system_in_a_host_that_migrates_before_it_starts()
    {
        using TemporaryFolder real = new();
        using IHost host = new HostBuilder().ConfigureServices(services => services
            .AddRaftTestNode()
            .AddAkka("accounts", akka => akka
                .WithRaft(raft => (raft.NodeId, raft.Nodes["1"], raft.DataPath) = (1, "127.0.0.1:0", real.File("data")))
                .WithRaftStream<RaftDatabase>("accounts"))
            .AddDbContext<AccountsDb>(options => options.UseRaft("accounts"))).Build();
        using IServiceScope scope = host.Services.CreateScope();
        AccountsDb db = scope.ServiceProvider.GetRequiredService<AccountsDb>();

        await db.Database.MigrateAsync();
        await host.StartAsync();
        Assert.Equal(db.Database.GetMigrations(), await db.Database.GetAppliedMigrationsAsync());
        await host.StopAsync();

        Assert.False(Directory.Exists(TestNodeSpec.FolderOf(host.Services)));
        Assert.Empty(Directory.GetFileSystemEntries(real.Path));
    }

    private static async Task<HttpClient> LogInAsync(WebApplicationFactory<AccountsDb> app, string email)
    {
        HttpClient http = app.CreateClient();
        var user = new { email, Password = "Correct-horse-7" };
        (await http.PostAsJsonAsync("/register", user)).EnsureSuccessStatusCode();
        (await http.PostAsJsonAsync("/login?useCookies=true", user)).EnsureSuccessStatusCode();
        return http;
    }
}
