using RaftActors.Internal.Diagnostics;
using RaftActors.Protocol;

namespace RaftActors.Node.Commands;

/// <summary>The first part of <c>raftactors nodes replace</c>: adds the new node to the streams that no catalog moves.</summary>
internal sealed class NodeReplacement(TargetNode node, uint old, Member successor)
{
    private static readonly TimeSpan SurveyInterval = TimeSpan.FromSeconds(2);

    /// <summary>Whether an earlier run may have removed the old node from this stream before the new one could get its vote.</summary>
    public bool MayBeUnfinished(MemberReport stream) => stream.Membership.KindOf(successor.Id.Value) == MemberKind.Learner;

    /// <summary>Prints a line for each stream, and returns the exit code.</summary>
    public async Task<int> AddSuccessorAsync(MemberReport[] streams, CancellationToken token)
    {
        if (streams.Length == 0)
        {
            return ExitCode.Ok;
        }

        Dictionary<uint, MemberReplacement> members = streams.ToDictionary(s => s.StreamId, s => new MemberReplacement(s, old, successor));
        using CancellationTokenSource done = CancellationTokenSource.CreateLinkedTokenSource(token);
        Task watching = WatchAsync(members, done.Token);
        try
        {
            return await AllStreams.ChangeEachAsync(node, streams, s => members[s.StreamId].ContinueAsync, token).ConfigureAwait(false);
        }
        finally
        {
            await done.CancelAsync().ConfigureAwait(false);
            await watching.ConfigureAwait(false);
        }
    }

    /// <summary>Looks for streams that have stopped or hang, until it is cancelled.</summary>
    private async Task WatchAsync(Dictionary<uint, MemberReplacement> members, CancellationToken token)
    {
        HashSet<uint> reported = [];
        while (!token.IsCancellationRequested)
        {
            foreach (MemberReport leader in await NextSurveyAsync(token).ConfigureAwait(false))
            {
                if (!members.TryGetValue(leader.StreamId, out MemberReplacement? member) || !MayBeUnfinished(leader))
                {
                    continue;
                }

                member.OnHalted(leader);
                if (reported.Add(leader.StreamId))
                {
                    string line = $"Stream {leader.Name} has stopped or hangs, and 'raftactors status' says why. If an entry is the cause, "
                        + $"node {successor.Id} catches up after 'raftactors skip'.";
                    await Console.Error.WriteLineAsync(line).ConfigureAwait(false);
                }
            }
        }
    }

    private async Task<IEnumerable<MemberReport>> NextSurveyAsync(CancellationToken token)
    {
        try
        {
            await Task.Delay(SurveyInterval, token).ConfigureAwait(false);
            return (await node.SurveyAsync(TimeSpan.Zero, token).ConfigureAwait(false)).Outage.Halted;
        }
        catch (Exception e) when (e is NodeUnreachableException or OperationCanceledException)
        {
            // The membership changes go through the same node, and report if it stays away.
            return [];
        }
    }
}
