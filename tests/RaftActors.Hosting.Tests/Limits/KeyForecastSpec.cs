using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using RaftActors.Hosting.Tests.Catalog;
using RaftActors.Tests.Shared;

namespace RaftActors.Hosting.Tests.Limits;

/// <summary>The limit allows about 400 keys in 200 s, which is two a second.</summary>
[Trait("Tier", "Quick")]
[Collection(VirtualTime.Name)]
public sealed class KeyForecastSpec
{
    [Theory]
    [InlineData(1, false)]
    [InlineData(8, true)]
    public async Task Rate_that_will_fill_the_table_must_degrade_health_long_before_and_name_the_remedy(int rate, bool warns)
    {
        await using VirtualHosts cluster = new(1, host => host.Services.AddHealthChecks(), akka => akka.WithRaftStream<Account>("cash"))
        {
            Settings = "raft-actors.stream-defaults { max-idempotency-bytes = 64KiB, idempotency-key-retention = 200s }",
        };
        await cluster.StartAllAsync();
        RaftStream<Deposit> cash = cluster.System(1).GetRaftStream<Deposit>("cash");

        HealthReportEntry ready = default;
        for (int key = 0; key < 200; key++)
        {
            await cash.ProposeOnceAsync($"{key:d80}", new Deposit(1));
            await Task.Delay(TimeSpan.FromSeconds(1.0 / rate));
            ready = key % 20 == 19 ? (await cluster.ReadinessAsync(1)).Entries["raft-ready"] : ready;
            Assert.True(warns || key < 19 || ready.Status == HealthStatus.Healthy, ready.Description);
        }

        Assert.Equal(warns ? HealthStatus.Degraded : HealthStatus.Healthy, ready.Status);
        if (warns)
        {
            Assert.Matches(
                @"take [345]\d% of max-idempotency-bytes, and [78].* a second.*shorten idempotency-key-retention", ready.Description);
            await cluster.WarnedAsync("idempotency keys take");
            await Task.Delay(TimeSpan.FromMinutes(2));
            await cluster.ReadyAsync();
        }
    }
}
