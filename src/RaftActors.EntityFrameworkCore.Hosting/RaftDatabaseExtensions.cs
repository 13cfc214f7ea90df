using Akka.Hosting;
using Microsoft.AspNetCore.DataProtection;
using Microsoft.AspNetCore.DataProtection.KeyManagement;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using RaftActors.EntityFrameworkCore.Ado;
using RaftActors.EntityFrameworkCore.Client;
using RaftActors.EntityFrameworkCore.Hosting;
using RaftActors.Hosting;
using RaftActors.Hosting.Applications;

namespace RaftActors.EntityFrameworkCore;

/// <summary>Adds a replicated database to an application, with the defaults that it needs to run on several nodes.</summary>
public static class RaftDatabaseExtensions
{
    /// <summary>
    /// Adds the database for <c>UseRaft(name)</c>, and makes this process a node with the settings of the section <c>Raft</c>. In
    /// development it needs none; see <see cref="RaftNodeOptions.Bind"/>. It includes <see cref="AddRaftStartupLock"/>, and
    /// <see cref="PersistKeysToRaft"/> unless the application has a key store. If the application has an actor system or a node, it uses
    /// those. Call it once for each database.
    /// </summary>
    /// <param name="services">The application's services.</param>
    /// <param name="name">The database's name, the same on every node. To rename it, keep its <see cref="RaftStreamOptions.Id"/>.</param>
    /// <param name="importFrom">
    /// The path or connection string of a SQLite file that a new database starts from; null to start empty. The file is read once, and
    /// never changed. Outside of development, a new database does not start without it. The keywords <c>Foreign Keys</c>,
    /// <c>Recursive Triggers</c> and <c>Default Timeout</c> apply to all connections to the database, for as long as they stand here.
    /// </param>
    /// <param name="configure">Changes the options of the database's stream; null for the defaults.</param>
    /// <exception cref="ArgumentException">The connection string has a keyword that cannot be honored, such as a password.</exception>
    public static IServiceCollection AddRaftDatabase(
        this IServiceCollection services, string name, string? importFrom = null, Action<RaftStreamOptions>? configure = null)
    {
        ArgumentNullException.ThrowIfNull(services);
        ArgumentException.ThrowIfNullOrWhiteSpace(name);
        if (OwnDatabases.Contains(name))
        {
            throw new ArgumentException($"RaftActors uses the name \"{name}\" itself. Choose another.", nameof(name));
        }

        ImportSource? source = string.IsNullOrWhiteSpace(importFrom) ? null : ImportSource.Parse(importFrom);
        AddKeyStore(services.AddRaftStartupLock());
        AkkaAdditions.AddStream(services, name, (akka, provider) => akka.WithRaftStream<RaftDatabase>(name, stream =>
        {
            KeywordsIn(akka).ByDatabase[name] = source?.Keywords ?? default;

            // A developer's fresh clone has no such file.
            if (source is not null && (File.Exists(source.File) || !provider.GetRequiredService<IHostEnvironment>().IsDevelopment()))
            {
                stream.ImportFrom(source.File, version: 1);
            }

            configure?.Invoke(stream);
        }));
        return services;
    }

    /// <summary>
    /// Runs start-up code on one node at a time: all code until the host has started, and what <c>Program.cs</c> does right after.
    /// So code such as <c>if (!db.Products.Any()) Seed();</c> seeds once. Requests do not wait for it, and a node that dies or hangs loses
    /// its turn. <see cref="AddRaftDatabase"/> includes this.
    /// </summary>
    /// <param name="services">The application's services.</param>
    public static IServiceCollection AddRaftStartupLock(this IServiceCollection services)
    {
        ArgumentNullException.ThrowIfNull(services);
        AddOwnDatabase(services, OwnDatabases.Startup);
        return services;
    }

    /// <summary>
    /// Shares the keys of data protection between all nodes, so that each accepts the cookies and antiforgery tokens of the others. They
    /// are in none of the application's databases. <see cref="AddRaftDatabase"/> includes this.
    /// </summary>
    /// <param name="builder">The result of <c>AddDataProtection</c>.</param>
    public static IDataProtectionBuilder PersistKeysToRaft(this IDataProtectionBuilder builder)
    {
        ArgumentNullException.ThrowIfNull(builder);
        AddKeyStore(builder.Services);
        builder.Services.AddOptions<KeyManagementOptions>()
            .Configure<ReplicatedKeyStore>((options, store) => options.XmlRepository = store);
        return builder;
    }

    private static void AddKeyStore(IServiceCollection services)
    {
        // Also if the application has its own key store or none, so that changing this later does not add a stream to the cluster.
        AkkaAdditions.AddStream(services, OwnDatabases.Keys, static (akka, provider) =>
            akka.WithRaftStream<RaftDatabase>(OwnDatabases.Keys, stream => stream.Observer = new EarlyMove(provider)));
        DataProtectionDefaults.AddTo(services);
    }

    private static void AddOwnDatabase(IServiceCollection services, string name) =>
        AkkaAdditions.AddStream(services, name, (akka, _) => akka.WithRaftStream<RaftDatabase>(name));

    private static DeclaredKeywords KeywordsIn(AkkaConfigurationBuilder akka)
    {
        if (akka.Setups.OfType<DeclaredKeywords>().FirstOrDefault() is not { } declared)
        {
            declared = new();
            akka.AddSetup(declared);
        }

        return declared;
    }
}
