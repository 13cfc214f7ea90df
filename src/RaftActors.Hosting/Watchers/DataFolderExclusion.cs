using Akka.Actor;
using Akka.DependencyInjection;
using Akka.Event;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.FileProviders;
using Microsoft.Extensions.Primitives;
using RaftActors.Internal.Timing;
using RaftActors.Threads;

namespace RaftActors.Hosting.Watchers;

/// <summary>
/// Takes a node's data folders out of the watcher that reloads appsettings.json. That watcher covers the whole content root, and every
/// write to the log would wake its thread.
/// </summary>
/// <remarks>
/// .NET cannot exclude a folder, and the watcher runs before any of our code. Replacing its file provider would drop the change tokens
/// that others hold. So the provider stays, and only the kernel's watches of these folders go.
/// </remarks>
internal static class DataFolderExclusion
{
    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(250);

    private static readonly string[] FolderSettings =
        ["raft-actors.journal.wal.directory", "raft-actors.snapshot-store.file.directory", "raft-actors.state-directory"];

    public static void Start(ActorSystem system)
    {
        if (!OperatingSystem.IsLinux() || !OwnThread.IsAllowed(system))
        {
            return;
        }

        IServiceProvider services = ((ServiceProviderDependencyResolver)DependencyResolver.For(system).Resolver).ServiceProvider;
        string[] folders =
        [
            .. FolderSettings.Select(key => system.Settings.Config.GetString(key, null)).Where(path => !string.IsNullOrWhiteSpace(path))
                .Select(path => Path.TrimEndingDirectorySeparator(Path.GetFullPath(path))),
        ];
        foreach (PhysicalFileProvider provider in Watching(services.GetService<IConfiguration>()).Distinct())
        {
            string root = provider.Root;
            if (Array.FindAll(folders, f => f.Length > root.Length && f.StartsWith(root, StringComparison.Ordinal)) is [_, ..] below)
            {
                _ = RunAsync(system, provider, below);
            }
        }
    }

    /// <summary>The providers whose watchers run. A request for a change token would start that of any other.</summary>
    private static IEnumerable<PhysicalFileProvider> Watching(IConfiguration? configuration) =>
        ((configuration as IConfigurationRoot)?.Providers ?? []).SelectMany(provider => provider switch
        {
            ChainedConfigurationProvider chained => Watching(chained.Configuration),
            FileConfigurationProvider { Source: { ReloadOnChange: true, FileProvider: PhysicalFileProvider files } }
                when !files.UseActivePolling => [files],
            _ => [],
        });

    /// <summary>The watcher adds each new folder, and all of them when it restarts. Its next report there shows that.</summary>
    private static async Task RunAsync(ActorSystem system, PhysicalFileProvider provider, string[] folders)
    {
        try
        {
            while (!system.WhenTerminated.IsCompleted)
            {
                TaskCompletionSource reported = new(TaskCreationOptions.RunContinuationsAsynchronously);
                CompositeChangeToken changes = new([.. folders.Select(folder => provider.Watch($"{folder[provider.Root.Length..]}/**"))]);
                using (changes.RegisterChangeCallback(_ => reported.TrySetResult(), null))
                {
                    // A subfolder that the watcher adds during a removal stays watched and is not reported, so each removal is checked.
                    if (await OwnThread.Run(() => InotifyWatches.Remove(provider.Root, folders)).ConfigureAwait(false) == 0)
                    {
                        await Task.WhenAny(reported.Task, system.WhenTerminated).ConfigureAwait(false);
                    }
                }

                await Task.Delay(Interval, ITimerSource.Of(system.Scheduler)).ConfigureAwait(false);
            }
        }
        catch (ObjectDisposedException)
        {
            // The provider has been disposed with its host, and watches nothing.
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            HostLogLines.DataFolderWatched(Logging.GetLogger(system, typeof(DataFolderExclusion)), provider.Root, e.Message);
        }
    }
}
