using Akka.Actor;
using Akka.DependencyInjection;
using Akka.Event;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.FileProviders;

namespace RaftActors.Hosting;

/// <summary>
/// The watcher that reloads appsettings.json covers the whole content root, and cannot exclude a folder. Every write to a log there wakes
/// its thread. The watcher is the host's, so only the application can change that.
/// </summary>
internal static class WatchedDataFolder
{
    public static void Report(ActorSystem system)
    {
        if (system.Settings.Config.GetString("raft-actors.journal.wal.directory", null) is not { } log || string.IsNullOrWhiteSpace(log))
        {
            return;
        }

        IServiceProvider services = ((ServiceProviderDependencyResolver)DependencyResolver.For(system).Resolver).ServiceProvider;
        string folder = Path.GetFullPath(log);
        if (Roots(services.GetService<IConfiguration>()).FirstOrDefault(r => folder.StartsWith(r, StringComparison.Ordinal)) is { } root)
        {
            HostLogLines.DataFolderWatched(Logging.GetLogger(system, typeof(WatchedDataFolder)), root);
        }
    }

    private static IEnumerable<string> Roots(IConfiguration? configuration) =>
        ((configuration as IConfigurationRoot)?.Providers ?? []).SelectMany(provider => provider switch
        {
            ChainedConfigurationProvider chained => Roots(chained.Configuration),
            FileConfigurationProvider { Source: { ReloadOnChange: true, FileProvider: PhysicalFileProvider files } }
                when !files.UseActivePolling => [files.Root],
            _ => [],
        });
}
