using System.Data.Common;
using Akka.Hosting;
using Microsoft.EntityFrameworkCore;
using Microsoft.Extensions.Hosting;
using RaftActors.EntityFrameworkCore;
using RaftActors.Hosting;

namespace RaftActors.Sqlite.Tests.StandIn;

/// <summary>The single node that an application's own tests get, with two databases. Nothing on it depends on time.</summary>
public sealed class DatabaseNode : IAsyncLifetime
{
    public const string Name = "app";
    public const string Other = "other";

    private readonly IHost _host;

    public DatabaseNode()
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(new());
        builder.Services.AddAkka("standin", akka => akka.WithRaftStream<RaftDatabase>(Name).WithRaftStream<RaftDatabase>(Other));
        builder.Services.AddRaftTestNode();
        _host = builder.Build();
    }

    public IServiceProvider Services => _host.Services;

    /// <summary>An open connection of Microsoft.Data.Sqlite to a new database, with EF Core's SQL functions.</summary>
    public static DbConnection OpenPlain() => Open(new DbContextOptionsBuilder().UseSqlite("Data Source=:memory:"));

    public DbContextOptionsBuilder Options() => new DbContextOptionsBuilder().UseApplicationServiceProvider(Services);

    public DbConnection Open(string name = Name) => Open(Options().UseRaft(name));

    public DbConnection OpenEmpty(string name = Name)
    {
        using DbContext context = new(Options().UseRaft(name).Options);
        context.Database.EnsureDeleted();
        return Open(name);
    }

    public Task InitializeAsync() => _host.StartAsync();

    public async Task DisposeAsync()
    {
        await _host.StopAsync();
        _host.Dispose();
    }

    // The context stays undisposed, because it would close its connection.
    private static DbConnection Open(DbContextOptionsBuilder options)
    {
        DbConnection connection = new DbContext(options.Options).Database.GetDbConnection();
        connection.Open();
        return connection;
    }
}
