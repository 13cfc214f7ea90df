extern alias AccountsExample;

using System.Net;
using System.Net.Http.Json;
using AccountsExample::Accounts;
using RaftActors.Tests.Shared;
using Xunit.Abstractions;

namespace RaftActors.Hosting.Tests.Database;

/// <summary>examples/EfCore/Accounts as three processes, used through HTTP.</summary>
public sealed class AccountsExampleSpec(ITestOutputHelper output) : IDisposable
{
    private const string Email = "ann@example.com";
    private const string Password = "Correct-horse-7";

    private readonly AccountsNodes _nodes = new(output);

    public void Dispose() => _nodes.Dispose();

    [Fact]
    public async Task User_must_stay_logged_in_on_every_node_when_the_leader_is_killed()
    {
        await _nodes.Start(1).PrintsAsync(AccountsNodes.Waiting);
        _nodes.Start(2);
        _nodes.Start(3);
        await Task.WhenAll(AccountsNodes.All.Select(node => _nodes.GetAsync(node, "/health/ready")));

        // A second key would go unnoticed below: for two minutes after its start, ASP.NET Core looks up a key that it has not cached.
        Assert.Contains("keys=1;", await _nodes.OperateAsync("sql", "SELECT 'keys=' || count(*) || ';' FROM DataProtectionKeys"));

        Assert.Equal(HttpStatusCode.Unauthorized, (await _nodes.TrySendAsync(1, HttpMethod.Get, "/notes"))?.Status);
        await PostAsync(2, "/register", new { Email, Password });
        await PostAsync(1, "/login?useCookies=true", new { Email, Password });
        await PostAsync(1, "/notes", new { Text = "before" });
        await MustHaveNotesAsync(AccountsNodes.All, "before");

        await _nodes.OperateAsync("transfer", "--to", "1");
        await _nodes.KillAsync(1);
        await PostAsync(2, "/notes", new { Text = "on 2" });
        await PostAsync(3, "/notes", new { Text = "on 3" });
        await MustHaveNotesAsync([2, 3], "before", "on 2", "on 3");

        _nodes.Start(1);
        await _nodes.GetAsync(1, "/health/ready");
        await PostAsync(1, "/notes", new { Text = "after" });
        await MustHaveNotesAsync(AccountsNodes.All, "before", "on 2", "on 3", "after");

        await _nodes.KillAsync(AccountsNodes.All);
        Assert.All(AccountsNodes.All, node =>
        {
            Assert.NotEmpty(ByteSearch.FilesWith(_nodes.DataOf(node), Email));
            Assert.Empty(ByteSearch.FilesWith(_nodes.DataOf(node), Password));
            Assert.Empty(Directory.GetFiles(_nodes.HomeOf(node), "key-*.xml", SearchOption.AllDirectories));
        });
    }

    // The client has one cookie for all nodes, because cookies ignore the port.
    private async Task PostAsync(int node, string path, object body)
    {
        using HttpResponseMessage response = await _nodes.Http.PostAsJsonAsync(_nodes.UrlOf(node, path), body);
        Assert.True(response.IsSuccessStatusCode, $"{path} on {node}: {response.StatusCode} {await response.Content.ReadAsStringAsync()}");
    }

    private async Task MustHaveNotesAsync(int[] nodes, params string[] texts)
    {
        foreach (int node in nodes)
        {
            Note[]? notes = await _nodes.Http.GetFromJsonAsync<Note[]>(_nodes.UrlOf(node, "/notes"));
            Assert.Equal(texts, notes!.Select(note => note.Text));
        }
    }
}
