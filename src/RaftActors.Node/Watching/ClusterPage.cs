using System.Net;
using System.Net.Sockets;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using RaftActors.Hosting;
using RaftActors.Internal.Diagnostics;

namespace RaftActors.Node.Watching;

/// <summary>The page of RaftActors.Hosting about nodes elsewhere, served by this process.</summary>
internal static class ClusterPage
{
    private static readonly TimeSpan Pause = TimeSpan.FromSeconds(1);

    // As often as the nodes are asked.
    private static readonly TimeSpan PauseForEach = TimeSpan.FromMilliseconds(1);

    /// <summary>Serves it until somebody ends the program.</summary>
    public static async Task<int> ServeAsync(AskedNodes nodes, IPEndPoint address, CancellationToken cancellationToken)
    {
        WebApplicationBuilder builder = WebApplication.CreateEmptyBuilder(new WebApplicationOptions());
        builder.WebHost.UseKestrelCore().ConfigureKestrel(server => server.Listen(address));
        builder.Services.AddRoutingCore();
        WebApplication app = builder.Build();
        await using (app.ConfigureAwait(false))
        {
            DashboardFeed feed = new();
            app.MapDashboard("/", feed, allowRemote: !IPAddress.IsLoopback(address.Address));
            try
            {
                await app.StartAsync(cancellationToken).ConfigureAwait(false);
            }
            catch (Exception e) when (e is IOException or SocketException)
            {
                return await ExitCode.FailAsync($"the page cannot be served at {address}: {StorageTrouble.Say(e)}", ExitCode.Address)
                    .ConfigureAwait(false);
            }

            await Console.Out.WriteLineAsync($"The page is at http://{address}/ until Ctrl+C.").ConfigureAwait(false);
            using CancellationTokenSource ended = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken, app.Lifetime.ApplicationStopping);
            await ShowAsync(nodes, feed, ended.Token).ConfigureAwait(false);
            await app.WaitForShutdownAsync(CancellationToken.None).ConfigureAwait(false);
            return ExitCode.Ok;
        }
    }

    /// <param name="answer">A node's last answer.</param>
    /// <param name="ids">The node that was last met at each address: one that is silent does not say.</param>
    private static DashboardNode Describe(NodeAnswer answer, Dictionary<string, uint> ids)
    {
        if (answer.Reports is [var first, ..])
        {
            ids[answer.Address] = first.NodeId;
        }

        return new DashboardNode(ids.TryGetValue(answer.Address, out uint id) ? id : null, answer)
        {
            Notice = answer.IsSilent || answer.Trouble is null ? answer.Trouble : $"{answer.Address} {answer.Trouble}",
        };
    }

    private static async Task ShowAsync(AskedNodes nodes, DashboardFeed feed, CancellationToken ended)
    {
        ClusterWatch watch = new(nodes);
        ClusterChanges changes = new();
        Dictionary<string, uint> ids = [];
        Task asking = watch.RunAsync(ended);
        while (!asking.IsCompleted)
        {
            IReadOnlyList<NodeAnswer> answers = watch.Latest;
            foreach ((string where, string what) in changes.Look(answers))
            {
                feed.Add(new DashboardEvent(DateTimeOffset.UtcNow, where, what));
            }

            feed.Show(new ClusterView([.. answers.Select(answer => Describe(answer, ids))], nodes.Options));
            TimeSpan pause = Pause + (PauseForEach * answers.Max(a => a.Reports.Count));
            await Task.WhenAny(asking, Task.Delay(pause, CancellationToken.None)).ConfigureAwait(false);
        }

        // Open pages would hold up the end.
        feed.End();
        await asking.ConfigureAwait(false);
    }
}
