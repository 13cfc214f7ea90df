using Akka.Actor;
using RaftActors.Internal.Diagnostics.Advice;
using RaftActors.Internal.Operations.Nodes;

namespace RaftActors.Hosting.Dashboard;

/// <summary>Shows this node and those that share a stream with it on the page, once a second.</summary>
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

    private static IEnumerable<DashboardNode> Here(IReadOnlyList<StreamStatus> all, RaftStreams streams) =>
        from status in all
        group status by status.Node into node
        let address = node.Select(s => s.Membership.Find(s.Node)?.Address).FirstOrDefault(a => a is not null)
        let reports = node.Select(status => NodeReports.Of(status, streams))
        select new DashboardNode(node.Key.Value, new NodeAnswer(address ?? "", [.. reports])) { IsHere = true };

    private static async Task WatchAsync(DashboardFeed feed, RaftStreams streams, OtherMembers others, CancellationToken stopping)
    {
        try
        {
            while (true)
            {
                // A page that nobody has open causes neither work nor traffic.
                if (feed.WhenOpen() is { IsCompleted: false } opened)
                {
                    others.Forget();
                    await opened.WaitAsync(stopping).ConfigureAwait(false);
                }

                IReadOnlyList<StreamStatus> all = await streams.ProbeAsync(stopping).ConfigureAwait(false);
                ClusterView view = new([.. Here(all, streams), .. await others.RefreshAsync(all, stopping).ConfigureAwait(false)]);
                feed.Show(view);
                await Task.Delay(Pause + (PauseForEach * view.Streams.Count), stopping).ConfigureAwait(false);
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
