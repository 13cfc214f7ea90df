using Akka.Actor;

namespace RaftActors.Hosting.Leaders;

/// <summary>
/// The services of <c>AddRaftHostedService</c> run only on a host that has started. So a node whose start-up code hangs must not keep the
/// leadership of their stream, or they would run nowhere.
/// </summary>
internal static class UnstartedLeader
{
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(30);

    /// <summary>Until the host has started, passes the leadership on whenever this node has it at the end of an interval.</summary>
    public static async Task WatchAsync(Task<RaftStream> started, ActorSystem system, CancellationToken hostStarted)
    {
        try
        {
            RaftStream stream = await started.ConfigureAwait(false);

            // The voters take turns as the target, because the first may not have started either.
            for (int transfers = 0; hostStarted.CanBeCanceled;)
            {
                await Task.Delay(Interval, hostStarted).ConfigureAwait(false);
                if (system.WhenTerminated.IsCompleted)
                {
                    return;
                }

                if (stream.LeadingTerm != Term.Zero && await OtherVotersAsync(stream, hostStarted).ConfigureAwait(false) is [_, ..] others)
                {
                    await stream.TransferLeadershipAsync(others[transfers++ % others.Length], null, hostStarted).ConfigureAwait(false);
                }
            }
        }
        catch (Exception e) when (e is OperationCanceledException or RaftActorsException)
        {
            // The host has started, or the stream has stopped or failed to start.
        }
    }

    private static async Task<NodeId[]> OtherVotersAsync(RaftStream stream, CancellationToken token)
    {
        StreamStatus status = await stream.GetStatusAsync(token).ConfigureAwait(false);
        return
        [
            .. from peer in status.Peers
               where peer.Reachable && status.Membership.Find(peer.Node)?.Kind == MemberKind.Voter
               select peer.Node,
        ];
    }
}
