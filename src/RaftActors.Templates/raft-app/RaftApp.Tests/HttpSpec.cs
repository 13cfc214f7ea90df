using System.Net;
using Microsoft.AspNetCore.Mvc.Testing;
using RaftActors.Hosting;
using Xunit;

namespace RaftApp.Tests;

/// <summary>The whole application. Each test has a node of its own, which starts empty and is deleted afterwards.</summary>
public sealed class HttpSpec : IDisposable
{
    private readonly WebApplicationFactory<Program> _factory = new();
    private readonly HttpClient _http;

    public HttpSpec() =>
        _http = _factory.WithWebHostBuilder(web => web.ConfigureServices(services => services.AddRaftTestNode())).CreateClient();

    [Fact]
    public async Task A_delivery_must_be_in_stock()
    {
        (await _http.PostAsync("/stock/nails/100", null)).EnsureSuccessStatusCode();

        Assert.Equal("100", await _http.GetStringAsync("/stock/nails"));
    }

    [Fact]
    public async Task What_is_not_in_stock_must_not_be_sold()
    {
        HttpResponseMessage response = await _http.PostAsync("/stock/nails/-1", null);

        Assert.Equal(HttpStatusCode.UnprocessableEntity, response.StatusCode);
    }

    public void Dispose() => _factory.Dispose();
}
