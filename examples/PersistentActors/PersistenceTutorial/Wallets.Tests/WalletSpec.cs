using Microsoft.AspNetCore.Mvc.Testing;
using RaftActors.Hosting;
using Xunit;

namespace Wallets.Tests;

public sealed class WalletSpec
{
    [Fact]
    public async Task A_repeated_deposit_must_count_once()
    {
        await using WebApplicationFactory<Program> factory = new();
        HttpClient http = factory.WithWebHostBuilder(web => web.ConfigureServices(services => services.AddRaftTestNode())).CreateClient();

        await http.PutAsync("/wallets/ann/deposits/d1?amount=5", null);
        await http.PutAsync("/wallets/ann/deposits/d1?amount=5", null);

        Assert.Equal("5", await http.GetStringAsync("/wallets/ann"));
    }
}
