extern alias AccountsExample;

using AccountsExample::Accounts;
using Akka.Hosting;
using Microsoft.AspNetCore.DataProtection;
using Microsoft.AspNetCore.DataProtection.KeyManagement;
using Microsoft.EntityFrameworkCore;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using RaftActors.EntityFrameworkCore;

namespace RaftActors.Hosting.Tests.Database;

/// <summary>The first data protection key must exist before the hosts start. Otherwise each may create and cache one of its own.</summary>
public sealed class AccountsKeysSpec
{
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Creating_the_schema_must_create_the_only_key(bool migrates)
    {
        using IHost host = Build<AccountsDb>();
        using IServiceScope scope = host.Services.CreateScope();
        AccountsDb db = scope.ServiceProvider.GetRequiredService<AccountsDb>();

        await (migrates ? db.Database.MigrateAsync() : db.Database.EnsureCreatedAsync());

        Assert.Equal(1, await db.DataProtectionKeys.CountAsync());
        Assert.Single(await KeysAfterStartAsync(host));
    }

    [Fact]
    public async Task Migration_must_create_no_key_if_the_application_has_disabled_that()
    {
        using IHost host = Build<AccountsDb>(protection => protection.DisableAutomaticKeyGeneration());
        using IServiceScope scope = host.Services.CreateScope();

        await scope.ServiceProvider.GetRequiredService<AccountsDb>().Database.MigrateAsync();

        Assert.Empty(await KeysAfterStartAsync(host));
    }

    [Fact]
    public async Task Context_may_create_the_schema_in_its_constructor_while_the_keys_are_loaded()
    {
        using IHost host = Build<EagerDb>();

        Assert.Single(await KeysAfterStartAsync(host));
    }

    private static IHost Build<T>(Action<IDataProtectionBuilder>? configure = null)
        where T : AccountsDb => new HostBuilder().ConfigureServices(services =>
        {
            services.AddAkka("accounts", akka => akka.WithRaftStream<RaftDatabase>("accounts")).AddRaftTestNode();
            services.AddDbContext<AccountsDb>(options => options.UseRaft("accounts")).AddScoped<T>();
            IDataProtectionBuilder protection = services.AddDataProtection().PersistKeysToDbContext<T>();
            configure?.Invoke(protection);
        }).Build();

    private static async Task<IReadOnlyCollection<IKey>> KeysAfterStartAsync(IHost host)
    {
        await host.StartAsync();
        IReadOnlyCollection<IKey> keys = host.Services.GetRequiredService<IKeyManager>().GetAllKeys();
        await host.StopAsync();
        return keys;
    }

    private sealed class EagerDb : AccountsDb
    {
        public EagerDb(DbContextOptions<AccountsDb> options)
            : base(options) => Database.EnsureCreated();
    }
}
