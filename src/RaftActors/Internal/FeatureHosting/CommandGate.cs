using RaftActors.Features.Commands;
using RaftActors.Features.Versions;
using RaftActors.Internal.Clients;
using RaftActors.Internal.StateMachine;
using RaftActors.Internal.TypedMachines;
using RaftActors.Internal.Values;
using RaftActors.Internal.Versions;

namespace RaftActors.Internal.FeatureHosting;

/// <summary>
/// Takes proposals past the <see cref="CommandAdmission"/>, and does what that cannot do without the application's types: it rewrites
/// commands for an earlier build, and checks that they have a handler.
/// </summary>
internal sealed class CommandGate(INode node, FeatureHost features, MachineView machine)
{
    private readonly Func<NodeId, TimeSpan> _heardAt = peer => node.Link.Status.Peer(peer).HeardAt;
    private LogRules _atEnd = LogRules.None;
    private FinalizedForm? _form;
    private bool? _trustsPeers;

    /// <summary>Proposals are waiting for a decision.</summary>
    public bool IsHolding { get; private set; }

    /// <summary>Prepares the proposals that have arrived. False when they have to stay queued, in order, for a moment.</summary>
    public bool Admit(OpenProposals open)
    {
        IsHolding = false;
        if (!machine.Traits.NeedsRules || open.Arrived == 0 || node.Core.Leader.IsNone)
        {
            return true;
        }

        Intake intake = features.Admission.Begin(features.Conditions, _heardAt);
        IsHolding = intake == Intake.Wait;
        if (!IsHolding && machine.Typed is { } typed)
        {
            Follow(features.Admission.Rules, typed);
            if (intake == Intake.Convert)
            {
                Convert(open, typed);
            }
        }

        return !IsHolding;
    }

    /// <summary>On the leader: true if the proposal has to stay queued for a moment.</summary>
    public bool Holds(PendingProposal proposal) => IsHolding = features.Admission.AwaitsTime(proposal.Kind, proposal.Data.Span);

    /// <summary>The entry as the log gets it.</summary>
    public ProposedEntry Stamp(ProposedEntry entry) => features.Admission.Stamp(entry);

    /// <summary>Why the command must stay out of the log; null when it need not, and then has the form for the log.</summary>
    public ProposalRefused? WhyNot(PendingProposal proposal)
    {
        if (machine.Typed is not { } typed || proposal.Kind != EntryKind.Normal)
        {
            return null;
        }

        if (features.Admission.WhyNot(proposal.Data, out ReadOnlyMemory<byte> command) is { } refusal)
        {
            return new ProposalRefused(refusal.AwaitsFinalization ? RefusalCode.VersionNotEffective : RefusalCode.Invalid, refusal.Reason);
        }

        return typed.WhyUnhandled(command) is { } why ? new ProposalRefused(RefusalCode.Invalid, why) : ToFinalized(proposal, typed);
    }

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

    private bool TrustsPeers() => _trustsPeers ??= features.Admission.TrustsPeers(_heardAt);

    private ProposalRefused? ToFinalized(PendingProposal proposal, ITypedMachine typed)
    {
        // A client in another process may be of any build.
        bool isForeign = proposal is ForeignProposal || (proposal is PeerProposal && (_form is not null || !TrustsPeers()));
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
