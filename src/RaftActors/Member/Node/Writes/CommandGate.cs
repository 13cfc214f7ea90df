using RaftActors.Features.Commands;
using RaftActors.Features.Versions;
using RaftActors.Internal.Client.Codecs;
using RaftActors.Internal.Client.Requests;
using RaftActors.Internal.Members.Node.Apply;
using RaftActors.Internal.Members.Node.Deployments;
using RaftActors.Internal.Members.Node.FeatureHosting;

namespace RaftActors.Internal.Members.Node.Writes;

/// <summary>
/// Takes proposals past the <see cref="CommandAdmission"/>, and does what that cannot do without the application's types: it has
/// commands rewritten for an earlier build, and checks that they have a handler.
/// </summary>
internal sealed class CommandGate(INode node, FeatureHost features, MachineView machine)
{
    private readonly Func<NodeId, TimeSpan> _heardAt = peer => node.Link.Status.Peer(peer).HeardAt;

    /// <summary>Proposals are waiting for a decision.</summary>
    public bool IsHolding { get; private set; }

    /// <inheritdoc cref="CommandAdmission.AwaitsMigration"/>
    public bool AwaitsMigration => features.Admission.AwaitsMigration;

    public bool IsTyped => machine.Typed is not null;

    private Action<PendingProposal> Converter => field ??= Convert;

    private CommandForms Forms => field ??= new(node, machine.Codec!, () => features.Admission.TrustsPeers(_heardAt));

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
        if (!IsHolding && machine.Typed is not null)
        {
            Forms.Begin(features.Admission.RulesForConversion);
            if (intake == Intake.Convert)
            {
                open.SweepArrived(Converter);
            }
        }

        return !IsHolding;
    }

    /// <summary>On the leader: true if the proposal has to stay queued for a moment.</summary>
    public bool Holds(PendingProposal proposal) =>
        IsHolding = features.Admission.AwaitsTime(proposal.Kind, proposal.Data.Span) || features.Admission.AwaitsOutcome(proposal.Data);

    /// <summary>The entry as the log gets it.</summary>
    public ProposedEntry Stamp(ProposedEntry entry) => features.Admission.Stamp(entry);

    /// <summary>Why the command must stay out of the log; null when it need not, and then has the form for the log.</summary>
    public ProposalRefused? WhyNot(PendingProposal proposal)
    {
        if (proposal.IsOfOperator)
        {
            return WhyNoChange(proposal);
        }

        if (machine.Typed is not { } typed || proposal.Kind != EntryKind.Normal)
        {
            return null;
        }

        if (features.Admission.WhyNot(proposal.Data, out ReadOnlyMemory<byte> command) is { } refusal)
        {
            return new ProposalRefused(refusal.AwaitsFinalization ? RefusalCode.VersionNotEffective : RefusalCode.Invalid, refusal.Reason);
        }

        return OperatorChange.Is(command.Span) ? new ProposalRefused(RefusalCode.Invalid, "only an operator may make such a change")
            : typed.WhyUnhandled(command) is { } why ? new ProposalRefused(RefusalCode.Invalid, why)
            : Forms.ToFinalized(proposal) ?? WhyNotAgain(proposal);
    }

    private ProposalRefused? WhyNoChange(PendingProposal proposal) =>
        machine.Traits.Format < LogRules.OperatorFormat ? new ProposalRefused(RefusalCode.Invalid, OperatorQuery.NotSupported)
        : features.Admission.Rules.Format < LogRules.OperatorFormat ? new ProposalRefused(
            RefusalCode.VersionNotEffective,
            "release 0.4.0 could not apply the change. Finish the deployment on all nodes, and if it is held, run 'raftactors finalize'")
        : WhyNotAgain(proposal);

    private ProposalRefused? WhyNotAgain(PendingProposal proposal) =>
        features.Admission.WhyNotAgain(proposal.Data) is { } failure ? new ProposalRefused(RefusalCode.CommandFailed, failure) : null;

    private void Convert(PendingProposal proposal)
    {
        if (proposal is { IsOfOperator: false, Kind: EntryKind.Normal }
            && (Forms.IsLegacy ? WhyNot(proposal) ?? Forms.ToLegacy(proposal) : Forms.ToFinalized(proposal)) is { } refusal)
        {
            proposal.Answer(refusal);
        }
    }
}
