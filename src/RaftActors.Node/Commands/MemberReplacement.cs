using RaftActors.Internal.Diagnostics;
using RaftActors.Internal.Operations.Nodes;
using RaftActors.Protocol;

namespace RaftActors.Node.Commands;

/// <summary>The changes that give a new node the kind and group of an old one in one stream.</summary>
/// <remarks>
/// Normally that is one change, and the old member leaves later. In a stream that has stopped at an entry, the new member may be unable to
/// catch up before that entry is skipped, and a skip needs an answer from every member. So an old voter that cannot give one leaves first.
/// </remarks>
internal sealed class MemberReplacement
{
    /// <summary>
    /// The priority of a learner whose predecessor was a voter and has left first. By it, a repeated command tells that learner from the
    /// successor of a learner. A priority has no effect on a learner, and the promotion resets it.
    /// </summary>
    private const int AwaitsVote = -1;

    private readonly TaskCompletionSource _blocked = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly Queue<MembershipChange> _steps = [];
    private readonly NodeId _old;
    private readonly Member _successor;
    private bool _removesOldFirst;

    public MemberReplacement(MemberReport stream, uint old, Member successor)
    {
        MembersReport members = stream.Membership;
        _old = new NodeId(old);
        _successor = successor with { Kind = members.IntendedKindOf(old), Group = members.Groups?.GetValueOrDefault(old) ?? 0 };
        _removesOldFirst = !members.All.Contains(old);
        _steps.Enqueue(_removesOldFirst ? new MembershipChange.Remove(_old) : new MembershipChange.Add(_successor));
    }

    /// <summary>Takes the leader's report of a stream that has stopped or hangs. Thread-safe.</summary>
    public void OnHalted(MemberReport leader)
    {
        bool isOldLost = leader.Peers.Any(peer => peer.NodeId == _old.Value && !CanAnswer(peer));
        bool isNewThere = leader.Peers.Any(peer => peer.NodeId == _successor.Id.Value && CanAnswer(peer));
        if (isOldLost && isNewThere && _successor.Kind == MemberKind.Voter)
        {
            _blocked.TrySetResult();
        }

        static bool CanAnswer(PeerReport peer) => peer.Reachable && peer.State != nameof(PeerState.AnotherIncarnation);
    }

    /// <summary>Makes the remaining changes, and returns the last answer. After a failure, the next call repeats that change.</summary>
    public async Task<string> ContinueAsync(IStreamOperator stream, TimeSpan timeout, CancellationToken token)
    {
        while (true)
        {
            if (_blocked.Task.IsCompleted && !_removesOldFirst)
            {
                RemoveOldFirst();
            }

            Task<MembershipAnswer> change = stream.ChangeMembershipAsync(_steps.Peek(), timeout, token);
            if (!_removesOldFirst && await Task.WhenAny(change, _blocked.Task).ConfigureAwait(false) != change)
            {
                continue;
            }

            MembershipAnswer answer = await change.ConfigureAwait(false);
            if (answer is not MembershipCommitted committed || !MoveNext(committed.Membership))
            {
                return OperatorAnswerJson.Write(answer);
            }
        }
    }

    private void RemoveOldFirst()
    {
        _removesOldFirst = true;
        _steps.Clear();

        // Removing the new member withdraws the change that waits for it.
        _steps.Enqueue(new MembershipChange.Remove(_successor.Id));
        _steps.Enqueue(new MembershipChange.Add(_successor with { Kind = MemberKind.Learner, Priority = AwaitsVote }));
        _steps.Enqueue(new MembershipChange.Remove(_old));
    }

    /// <summary>Ends the step that has led to this membership. False if it was the last.</summary>
    private bool MoveNext(StreamMembership membership)
    {
        _steps.Dequeue();
        if (_steps.Count == 0 && membership.Find(_successor.Id) is { Kind: MemberKind.Learner, Priority: AwaitsVote } learner)
        {
            _steps.Enqueue(new MembershipChange.Add(learner with { Kind = MemberKind.Voter, Priority = 0 }));
        }

        return _steps.Count > 0;
    }
}
