using RaftActors.Internal.Clients;
using RaftActors.Internal.NodeParts;
using RaftActors.Internal.StateMachine;
using RaftActors.Internal.Typed;
using RaftActors.Internal.Values;
using RaftActors.Internal.Versions;

namespace RaftActors.Internal.Replicas;

/// <summary>
/// Keeps commands that some member could not apply out of the log. Clients always encode the current typed format with their own
/// names. Commands are converted here while the stream has a member of release 0.2.0, and while a deployment is not finalized.
/// </summary>
/// <remarks>
/// The member that takes a command from a client converts it, because an earlier build may lead. So a leader that runs the finalized build
/// need not look at what members propose.
/// </remarks>
internal sealed class CommandGate(
    INode node, RuleEntries rules, VersionRaising raising, LeaderTime time, Applying applying, MachineTraits machine)
{
    private TimeSpan _leaderKnownAt;
    private Term _polledIn;
    private LogRules _atEnd = LogRules.None;
    private FinalizedForm? _form;
    private bool? _trustsPeers;

    /// <summary>Proposals are waiting for a decision.</summary>
    public bool IsHolding { get; private set; }

    public void OnRoleChanged() => _leaderKnownAt = node.Now;

    /// <summary>A leader that polls has a gate of its own.</summary>
    public void OnPolled(Term term) => _polledIn = term > _polledIn ? term : _polledIn;

    /// <summary>Prepares the proposals that have arrived. False when they have to stay queued, in order, for a moment.</summary>
    public bool Admit(OpenProposals open)
    {
        IsHolding = false;
        if (!machine.NeedsRules || open.Arrived == 0 || node.Core.Leader.IsNone)
        {
            return true;
        }

        bool leads = node.Core.Role == Role.Leader;
        IsHolding = leads && rules.Applied.Format == 0 && raising.IsFounding;
        if (IsHolding || machine.Typed is not { } typed)
        {
            return !IsHolding;
        }

        Follow(rules.AtEnd, typed);
        if (_atEnd.Format == 0)
        {
            bool mayBeOld = leads || _polledIn != node.Core.Term;
            bool isLoading = applying.Failure is null && node.Core.AppliedIndex < node.Core.LogBase.Index;
            IsHolding = isLoading || (mayBeOld && !leads && rules.IsBlank && !IsLeaderOld());
            if (!IsHolding && mayBeOld)
            {
                Convert(open, typed);
            }
        }
        else if (!leads)
        {
            Convert(open, typed);
        }

        return !IsHolding;
    }

    /// <summary>On the leader: true if the proposal needs the replicated time, and has to stay queued until that is known.</summary>
    public bool Holds(PendingProposal proposal) =>
        IsHolding = NeedsTime(proposal.Kind, proposal.Data) && applying.Failure is null && !time.Prepare();

    /// <summary>The entry as the log gets it.</summary>
    public ProposedEntry Stamp(ProposedEntry entry) =>
        NeedsTime(entry.Kind, entry.Data) ? entry with { Data = time.Stamp(entry.Data.Span) } : entry;

    /// <summary>Why the command must stay out of the log; null when it need not, and then has the form for the log.</summary>
    public ProposalRefused? WhyNot(PendingProposal proposal)
    {
        if (machine.Typed is not { } typed || proposal.Kind != EntryKind.Normal)
        {
            return null;
        }

        ReadOnlyMemory<byte> command = proposal.Data;
        if (CommandEnvelope.IsPresent(command.Span))
        {
            if (CommandEnvelope.TryRead(command) is not { Time: null, Kind: not EnvelopeKind.Timer } envelope)
            {
                return new ProposalRefused(RefusalCode.Invalid, "the command's envelope is damaged, or is one that only a leader writes");
            }

            command = envelope.Command;
        }

        if (CommandVersion.Of(command.Span) is > 0 and int required && required > rules.AtEnd.Version)
        {
            return new ProposalRefused(
                RefusalCode.VersionNotEffective,
                $"the command requires state machine version {required}, but the effective version is {rules.AtEnd.Version}. "
                + "It rises when the deployment of the newer version is finalized");
        }

        return typed.WhyUnhandled(command) is { } why ? new ProposalRefused(RefusalCode.Invalid, why) : ToFinalized(proposal, typed);
    }

    private bool NeedsTime(EntryKind kind, ReadOnlyMemory<byte> data) =>
        (machine.IsTimed || (machine.Tables is not null && CommandEnvelope.IsIdempotent(data.Span)))
        && kind == EntryKind.Normal && rules.AtEnd.Format > 0;

    // An old leader cannot say that it is old. It shows by sending heartbeats for a while, and no poll.
    private bool IsLeaderOld() =>
        node.Core.IsQuiescent || node.Link.Status.Peer(node.Core.Leader).HeardAt - _leaderKnownAt >= node.Link.Settings.ElectionTimeoutMin;

    private void Follow(LogRules atEnd, ITypedMachine typed)
    {
        if (!ReferenceEquals(atEnd, _atEnd))
        {
            (_atEnd, _form) = (atEnd, atEnd.Format > 0 ? typed.FormUnder(atEnd.Schema) : null);
        }

        _trustsPeers = null;
    }

    private void Convert(OpenProposals open, ITypedMachine typed)
    {
        for (int left = open.Arrived; left > 0; left--)
        {
            PendingProposal proposal = open.TakeArrived();
            if (!proposal.IsAnswered && proposal.Kind == EntryKind.Normal && Convert(proposal, typed) is { } refusal)
            {
                proposal.Answer(refusal);
            }
            else
            {
                open.Add(proposal);
            }
        }
    }

    private ProposalRefused? Convert(PendingProposal proposal, ITypedMachine typed) =>
        _atEnd.Format == 0 ? WhyNot(proposal) ?? ToLegacy(proposal, typed) : ToFinalized(proposal, typed);

    // A member that has just joined, or waits for a snapshot, may not know the finalized schema.
    private bool TrustsPeers() => _trustsPeers ??= !_atEnd.Schema.IsEmpty && node.Core.Peers.All(peer =>
        (peer.Match > LogIndex.Zero && peer.Match >= node.Core.LogBase.Index)
        || node.Now - node.Link.Status.Peer(peer.Id).HeardAt > node.Link.Settings.LongestSilence);

    private ProposalRefused? ToFinalized(PendingProposal proposal, ITypedMachine typed)
    {
        // A client in another process may be of any build.
        bool isForeign = proposal is ActorProposal || (proposal is PeerProposal && (_form is not null || !TrustsPeers()));
        if ((_form is null && !isForeign) || _atEnd.Format == 0 || RequiresLaterVersion(proposal.Data))
        {
            return null;
        }

        try
        {
            if (typed.Rewrite(proposal.Data, _form) is not { } rewritten)
            {
                return null;
            }

            proposal.Data = rewritten;
            return ProposalCheck.Refusal(rewritten.Length, Term.Zero, null, node.Link.Settings);
        }
        catch (NotFinalizedException e)
        {
            return new ProposalRefused(RefusalCode.VersionNotEffective, e.Message);
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            // This member could not apply it. The others may, if they run the finalized build and this member an earlier one.
            return !isForeign || (_form is { IsRecorded: true } && node.Core.Role != Role.Leader) ? null : new ProposalRefused(
                RefusalCode.VersionNotEffective,
                $"member {node.Link.Self} cannot read the command; a newer one has to wait until its deployment is finalized. {e.Message}");
        }
    }

    // The leader refuses it, unless the version has just become effective.
    private bool RequiresLaterVersion(ReadOnlyMemory<byte> proposal) =>
        CommandVersion.Of((CommandEnvelope.TryRead(proposal)?.Command ?? proposal).Span) > _atEnd.Version;

    private ProposalRefused? ToLegacy(PendingProposal proposal, ITypedMachine typed)
    {
        try
        {
            proposal.Data = typed.ToLegacy(proposal.Data);
            return ProposalCheck.Refusal(proposal.Data.Length, Term.Zero, null, node.Link.Settings);
        }
        catch (Exception e)
        {
            // Serializers run the application's constructors and properties, which may throw anything.
            return new ProposalRefused(
                RefusalCode.VersionNotEffective,
                $"the command cannot be written until every member runs a release after RaftActors 0.2.0: {e.Message}");
        }
    }
}
