using System.Data.Common;
using Akka.Hosting;
using Microsoft.Extensions.Hosting;
using RaftActors.Hosting;

namespace RaftActors.EntityFrameworkCore.Tests.Stores;

/// <summary>A <see cref="RaftDatabase"/> on a real node of its own, with its log and state on disk.</summary>
internal sealed class RaftStore : Store
{
    private const string Stream = "suite";

    private readonly IHost _host;
    private Task? _start;

    public RaftStore(string name, bool autocommits)
        : this(name, autocommits, CreateHost())
    {
    }

    private RaftStore(string name, bool autocommits, IHost host)
        : base(name, Connect(host), autocommits) => _host = host;

    /// <summary>The fixtures build EF Core's internal container themselves, so they get what <c>UseRaft</c> would put into it.</summary>
    public static IServiceCollection AddServices(IServiceCollection services)
    {
        foreach (IDbContextOptionsExtension extension in new DbContextOptionsBuilder().UseRaft(Stream).Options.Extensions)
        {
            extension.ApplyServices(services);
        }

        return services;
    }

    public override DbContextOptionsBuilder AddProviderOptions(DbContextOptionsBuilder builder) =>
        base.AddProviderOptions(builder.UseRaft(Stream));

    public override DbContextOptionsBuilder ConnectSeparately(DbContextOptionsBuilder builder) => Use(builder, _host);

    public override async ValueTask DisposeAsync()
    {
        await base.DisposeAsync();
        await _host.StopAsync();
        _host.Dispose();
    }

    protected override async Task InitializeAsync(Func<DbContext> createContext, Func<DbContext, Task>? seed, Func<DbContext, Task>? clean)
    {
        await (_start ??= _host.StartAsync());
        await base.InitializeAsync(createContext, seed, clean);
    }

    private static IHost CreateHost()
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(new());
        builder.Services.AddAkka("suite", akka => akka.WithRaftStream<RaftDatabase>(Stream)).AddRaftTestNode();
        return builder.Build();
    }

    private static DbContextOptionsBuilder Use(DbContextOptionsBuilder builder, IHost host) =>
        builder.UseRaft(Stream).UseApplicationServiceProvider(host.Services);

    // The context stays undisposed, because it would close its connection.
    private static DbConnection Connect(IHost host) => new DbContext(Use(new(), host).Options).Database.GetDbConnection();
}
