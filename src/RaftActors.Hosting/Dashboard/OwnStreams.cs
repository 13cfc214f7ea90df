using Akka.Actor;

namespace RaftActors.Hosting.Dashboard;

/// <summary>Shows the streams of this node on the page, once a second.</summary>
internal static class OwnStreams
{
    private static readonly TimeSpan Pause = TimeSpan.FromSeconds(1);

    // Thousands of streams are looked at less often.
    private static readonly TimeSpan PauseForEach = TimeSpan.FromMilliseconds(1);

    /// <summary>Begins, and goes on until the application stops.</summary>
    public static void ShowOn(DashboardFeed feed, ActorSystem system, CancellationToken stopping)
    {
        IActorRef listener = system.ActorOf(Props.Create(() => new EventListener(feed)));
        system.EventStream.Subscribe(listener, typeof(StreamEvent));
        _ = Task.Run(() => WatchAsync(feed, RaftStreams.Get(system), new OtherMembers(system), stopping), CancellationToken.None);
    }

    private static async Task WatchAsync(DashboardFeed feed, RaftStreams streams, OtherMembers others, CancellationToken stopping)
    {
        try
        {
            while (true)
            {
                IReadOnlyList<StreamStatus> all = await streams.ProbeAsync(stopping).ConfigureAwait(false);

                // A page that nobody has open causes no traffic.
                await others.RefreshAsync(feed.HasReaders ? all : [], stopping).ConfigureAwait(false);
                feed.Show([.. all.Select(others.Describe)], []);
                await Task.Delay(Pause + (PauseForEach * all.Count), stopping).ConfigureAwait(false);
            }
        }
        catch (OperationCanceledException)
        {
            // The application stops.
        }
        finally
        {
            feed.End();
        }
    }
}
