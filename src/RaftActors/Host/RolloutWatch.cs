using System.Collections.Concurrent;
using Akka.Actor;
using Akka.Event;
using RaftActors.Internal.Client.Published;
using RaftActors.Internal.Configuration;
using RaftActors.Internal.Diagnostics;
using RaftActors.Internal.Diagnostics.LogLines;
using RaftActors.Internal.Network.Adapter;
using RaftActors.Internal.Scheduling;

namespace RaftActors.Internal.Host;

/// <summary>
/// Tells a stream that has no leader because a deployment adds or removes it from one that has lost its leader, and sets
/// <see cref="PublishedStatus.AwaitsRollout"/>. The first kind must not keep its node unready, or the deployment would never reach the
/// next node. Thread-safe.
/// </summary>
/// <remarks>Silent peers prove nothing: a build that cannot reach its cluster must not pass its readiness check.</remarks>
[LogCategory("RaftActors.Streams")]
internal sealed class RolloutWatch(RaftStreams node, IHostOperations operations)
{
    private static readonly TimeSpan MaxPause = TimeSpan.FromSeconds(30);

    private readonly ConcurrentDictionary<string, Answer> _answers = new(StringComparer.Ordinal);
    private readonly Dictionary<RaftStream, (Finding Finding, TimeSpan Since, bool IsDecided)> _findings = [];
    private int _isRunning;

    private enum Finding
    {
        Other,
        NotDeployed,
        PeerRunsNoStreams,
        ReplacesAnother,
    }

    private RaftClock Clock => node.Environment.Clock;

    /// <summary>A declared stream has had no leader for an election timeout.</summary>
    public void OnLeaderless()
    {
        if (node.ActorSystem.Provider.DefaultAddress.HasGlobalScope && Interlocked.Exchange(ref _isRunning, 1) == 0)
        {
            _ = RunAsync();
        }
    }

    /// <param name="own">The member without a leader.</param>
    /// <param name="local">All declared members of this node.</param>
    /// <param name="peers">The last answer of each peer. It holds while the peer restarts for its turn in the deployment.</param>
    private static Finding Judge(StreamStatus own, StreamStatus[] local, Answer[] peers)
    {
        if (peers.Any(peer => peer.IsFresh && peer.Members.Any(m => m.StreamId == own.Stream.Value && m.Leader != 0)))
        {
            return Finding.Other;
        }

        // A node starts its streams one after the other, and its start-up code may wait between two of them.
        Answer[] lacking =
        [
            .. peers.Where(peer => !peer.Members.Any(m => m.StreamId == own.Stream.Value || m.KnownHealth == StreamHealth.Starting
                || m.AbsentStreams?.Contains(own.Name) == true)),
        ];

        // The last node that a new stream waits for may be down, while the cluster serves. One without members waits to be added instead.
        bool isNewInCluster = own.Term == Term.Zero && !own.Membership.Members.IsEmpty && local.Any(other => other.IsReady);
        return isNewInCluster || lacking.Any(peer => peer.Members.Length > 0) ? Finding.NotDeployed
            : lacking.Length > 0 ? Finding.PeerRunsNoStreams
            : Finding.Other;
    }

    private async Task RunAsync()
    {
        try
        {
            for (TimeSpan pause = TimeSpan.Zero; !node.IsShuttingDown;)
            {
                RaftStream[] streams = [.. node.Ordered.Where(stream => stream.Definition.IsDeclared)];
                StreamStatus[] local = await StatusSurvey.AskAsync(streams, computesHash: false, isUrgent: true).ConfigureAwait(false);
                (RaftStream Stream, StreamStatus Status)[] leaderless =
                    [.. streams.Zip(local).Where(member => member.Second.Health == StreamHealth.NoLeader)];
                if (leaderless.Length == 0)
                {
                    return;
                }

                TimeSpan timeout = leaderless.Max(member => member.Stream.Link.Settings.ElectionTimeoutMax);
                await Task.WhenAll(leaderless.SelectMany(member => PeersOf(member.Stream, member.Status)).Distinct(StringComparer.Ordinal)
                    .Select(peer => AskAsync(peer, timeout))).ConfigureAwait(false);
                int undecided = leaderless.Count(member => !TryDecide(member.Stream, member.Status, local, timeout));
                pause = undecided > 0 || pause < timeout ? timeout : Backoff.Doubled(pause, MaxPause);
                await Task.Delay(pause).ConfigureAwait(false);
            }
        }
        catch (Exception e) when (e is InvalidOperationException or SchedulerException)
        {
            // The actor system has ended.
        }
        finally
        {
            _answers.Clear();
            _findings.Clear();
            Volatile.Write(ref _isRunning, 0);
        }
    }

    private bool TryDecide(RaftStream stream, StreamStatus status, StreamStatus[] local, TimeSpan timeout)
    {
        Answer[] peers = [.. PeersOf(stream, status).Select(_answers.GetValueOrDefault).OfType<Answer>()];

        // An old answer may uphold a decision, but not lead to one: the peer may have died while it was starting.
        Finding finding = Judge(status, local, [.. peers.Where(peer => peer.IsFresh || stream.Link.Status.AwaitsRollout)]);
        if (stream.Link.Status.Veto is { } veto && (veto.By == stream.NodeId || !local.Any(other => other.IsReady)))
        {
            // The stream is not new: its data is lost. But one empty peer must not take out the nodes of a cluster that serves.
            finding = Finding.Other;
        }

        if (stream.Link.Status.FileDifference is not null && !local.Any(ServesApplication))
        {
            // No deployment resolves this. But a wrong file for an added stream must not take out the nodes of a cluster that serves.
            finding = Finding.Other;
        }

        MemberReport? dropped = finding == Finding.NotDeployed ? FindDropped(stream.NodeId, peers) : null;
        finding = dropped is null ? finding : Finding.ReplacesAnother;
        if (!_findings.TryGetValue(stream, out var known) || known.Finding != finding)
        {
            _findings[stream] = known = (finding, Clock.Now, IsDecided: false);
        }

        // A node that is just starting looks like one without the stream, and for longer like one without RaftActors. When the last
        // node has the stream, its founding takes a moment too.
        if (Clock.Now - known.Since < (finding is Finding.NotDeployed or Finding.ReplacesAnother ? timeout : StallCheck.DefaultLimit))
        {
            return false;
        }

        if (dropped is not null && !known.IsDecided)
        {
            ILoggingAdapter log = StreamLog.Of(node.ActorSystem, this, stream.Definition);
            FoundingLogLines.ReplacesAnother(log, stream.Id, stream.NodeId, dropped.Name);
        }

        _findings[stream] = known with { IsDecided = true };
        stream.Link.Status.AwaitsRollout = finding is Finding.NotDeployed or Finding.PeerRunsNoStreams;
        return true;
    }

    /// <summary>The library's own streams, such as <c>raft-keys</c>, are ready at a first start too, and prove nothing.</summary>
    private static bool ServesApplication(StreamStatus member) =>
        member.IsReady && member.Name?.StartsWith("raft-", StringComparison.Ordinal) != true;

    private static IEnumerable<string> PeersOf(RaftStream stream, StreamStatus status) =>
        stream.Definition.Members.Concat(status.Membership.Members).DistinctBy(member => member.Id)
            .Where(member => member.Id != stream.NodeId && PeerAddress.IsValid(member.Address)).Select(member => member.Address);

    /// <summary>A stream that was renamed by mistake looks new, and its deployment would replace the data with an empty state.</summary>
    private MemberReport? FindDropped(NodeId self, Answer[] peers) => peers.SelectMany(peer => peer.Members).FirstOrDefault(
        report => report.Membership.All.Contains(self.Value) && !node.TryGetStream(new StreamId(report.StreamId), out _)
            && node.Environment.Catalogs.OwnerOf(new StreamId(report.StreamId)) is null);

    private async Task AskAsync(string peer, TimeSpan timeout)
    {
        ExtendedActorSystem system = node.ActorSystem;
        PeerProbe probe = new(system, over => Task.Delay(timeout, over));
        IReadOnlyList<string>? lines;
        try
        {
            // An application without RaftActors could not even deserialize the request for its status.
            string address = $"{PeerAddress.Resolve(peer, system.Provider.DefaultAddress)}";
            lines = await probe.HasAsync(peer, "user/raft").ConfigureAwait(false) switch
            {
                true => await operations.ProbeAsync(address, timeout).ConfigureAwait(false),
                false => [],
                null => null,
            };
        }
        catch (Exception e) when (e is AskTimeoutException or NodeUnreachableException)
        {
            lines = null;
        }

        if (lines is not null)
        {
            _answers[peer] = new Answer(MemberReport.ReadAll(lines), IsFresh: true);
        }
        else if (_answers.TryGetValue(peer, out Answer? last))
        {
            _answers[peer] = last with { IsFresh = false };
        }
    }

    private sealed record Answer(MemberReport[] Members, bool IsFresh);
}
