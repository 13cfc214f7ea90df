using RaftActors.Internal.Client.Published;
using RaftActors.Internal.Client.Requests;
using RaftActors.Internal.Configuration;
using RaftActors.Internal.Diagnostics;
using RaftActors.Internal.Scheduling;

namespace RaftActors.Internal.Host;

/// <summary>Asks members for their status, and answers for those whose actors do not. One timer serves all of them.</summary>
internal static class StatusSurvey
{
    private const int SilentTimeouts = 4;

    // Kubernetes gives a probe one second by default.
    private static readonly TimeSpan Step = TimeSpan.FromMilliseconds(400);

    public static Task<StreamStatus> AskAsync(RaftStream stream) => Request([stream], computesHash: true, isUrgent: false)[0].Task;

    /// <param name="streams">The members.</param>
    /// <param name="computesHash">See <see cref="PendingStatus.ComputesHash"/>.</param>
    /// <param name="isUrgent">A busy member's last status will do. Never for a decision that goes by its log or its role.</param>
    public static Task<StreamStatus[]> AskAsync(RaftStream[] streams, bool computesHash, bool isUrgent = false) =>
        Task.WhenAll(Request(streams, computesHash, isUrgent).Select(static request => request.Task));

    /// <summary>Adds what the gauges need beside the status. Null for a member that has been stopped meanwhile.</summary>
    public static WatchedMember? Describe(RaftStreams streams, StreamStatus status)
    {
        StreamContext member;
        PublishedStatus published;
        try
        {
            RaftStream stream = streams.GetStream(status.Stream, status.Node);
            (member, published) = (stream.Link, stream.Link.Status);
        }
        catch (StreamNotFoundException)
        {
            return null;
        }

        // The transport cannot tell: it knows nothing of a stream that has stopped on a running node. Quiesced peers are heard too.
        RaftClock clock = streams.Environment.Clock;
        TimeSpan heardSince = clock.Now - (member.Settings.ElectionTimeoutMax * SilentTimeouts);
        NodeId[] silent = [.. status.Peers.Select(p => p.Node).Where(peer => published.Peer(peer).HeardAt < heardSince)];
        return new WatchedMember(member, status, clock.Date, silent) { Resources = streams.Environment.Resources };
    }

    private static PendingStatus[] Request(RaftStream[] streams, bool computesHash, bool isUrgent)
    {
        PendingStatus[] requests = Array.ConvertAll(streams, stream =>
        {
            // A write that the actor had seen would have ended its quiescence.
            stream.Link.Status.SilentSince ??= stream.Link.Gate.Outcomes?.Writes.WaitingSince ?? stream.Clock.Now;
            return stream.RequestStatus(computesHash);
        });
        _ = WatchAsync(streams, requests, isUrgent);
        return requests;
    }

    private static async Task WatchAsync(RaftStream[] streams, PendingStatus[] requests, bool isUrgent)
    {
        Task all = Task.WhenAll(requests.Select(static request => request.Task));
        for (TimeSpan waited = Step; !all.IsCompleted; waited += Step)
        {
            // Judged before the wait, so that a member has had time to answer after a pause of the whole process.
            bool[] wasSilent = Array.ConvertAll(streams, IsSilent);
            await all.WaitAsync(Step).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            for (int i = 0; i < streams.Length; i++)
            {
                if (!requests[i].IsAnswered)
                {
                    bool isLost = waited >= StallCheck.DefaultLimit || (wasSilent[i] && IsSilent(streams[i]));
                    AnswerFor(streams[i], requests[i], isLost, isUrgent);
                }
            }
        }
    }

    private static bool IsSilent(RaftStream stream) =>
        stream.Link.Gate.Node is not null && stream.Clock.Now - stream.Link.Status.SilentSince is var silence
        && silence >= StallCheck.DefaultLimit && silence >= stream.Link.Settings.ElectionTimeoutMax * 2;

    private static void AnswerFor(RaftStream stream, PendingStatus request, bool isLost, bool isUrgent)
    {
        if (isLost && request.SoFar is null)
        {
            const string Why = "its actor has not answered for 10 s or more: the consensus threads are blocked or overloaded";
            request.Answer(request.Known(StreamHealth.Failed, Why) with { HealthReason = Why, NeedsRestart = IsSilent(stream) });
        }
        else if ((isLost || isUrgent) && (request.SoFar ?? stream.Link.Status.Last) is { } status)
        {
            request.Answer(status);
        }
    }
}
