using System.Text.RegularExpressions;
using Microsoft.AspNetCore.Mvc.Testing;
using RaftActors.Hosting;
using Xunit;

namespace Storefront.Tests;

/// <summary>The whole application. Each test has a node of its own, which starts empty and is deleted afterwards.</summary>
public sealed partial class OrderSpec : IDisposable
{
    private readonly WebApplicationFactory<Program> _factory = new();
    private readonly HttpClient _browser;

    public OrderSpec() =>
        _browser = _factory.WithWebHostBuilder(web => web.ConfigureServices(services => services.AddRaftTestNode())).CreateClient();

    [Fact]
    public async Task An_order_must_lower_the_stock_and_be_shipped()
    {
        await SubmitAsync("/Account?handler=Register", new() { ["Name"] = "ann", ["Password"] = "Correct-horse-7" });

        Assert.Contains("Hammer: 2 in stock", await SubmitAsync("/", new() { ["productId"] = "1" }));

        using CancellationTokenSource limit = new(TimeSpan.FromMinutes(1));
        while (!(await _browser.GetStringAsync("/")).Contains("Hammer, shipped"))
        {
            await Task.Delay(100, limit.Token);
        }
    }

    public void Dispose() => _factory.Dispose();

    [GeneratedRegex("__RequestVerificationToken.*?value=\"(?<token>.*?)\"")]
    private static partial Regex AntiforgeryField();

    private async Task<string> SubmitAsync(string page, Dictionary<string, string> fields)
    {
        fields["__RequestVerificationToken"] = AntiforgeryField().Match(await _browser.GetStringAsync(page)).Groups["token"].Value;
        using FormUrlEncodedContent form = new(fields);
        using HttpResponseMessage response = await _browser.PostAsync(page, form);
        return await response.EnsureSuccessStatusCode().Content.ReadAsStringAsync();
    }
}
