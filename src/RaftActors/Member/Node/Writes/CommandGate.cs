using RaftActors.Features.Commands;
using RaftActors.Features.Versions;
using RaftActors.Internal.Client.Codecs;
using RaftActors.Internal.Client.Requests;
using RaftActors.Internal.Members.Node.Apply;
using RaftActors.Internal.Members.Node.Deployments;
using RaftActors.Internal.Members.Node.FeatureHosting;

namespace RaftActors.Internal.Members.Node.Writes;

/// <summary>
/// Checks and prepares commands before they enter the log or are forwarded. The rules are in <see cref="CommandAdmission"/>. This class
/// adds what needs the application's types: it rewrites commands for an earlier build, and checks that they have a handler. Runs in the
/// node's actor.
/// </summary>
internal sealed class CommandGate(INode node, FeatureHost features, MachineView machine)
{
    /// <summary>
    /// Returns when a peer was last heard from, so that silent peers are left out when deciding whether commands need converting. The
    /// delegate is cached, so that a batch of proposals does not allocate one.
    /// </summary>
    private readonly Func<NodeId, TimeSpan> _heardAt = peer => node.Link.Status.Peer(peer).HeardAt;

    /// <summary>
    /// True if the last <see cref="Admit"/> or <see cref="Holds"/> has kept proposals queued instead of letting them into the log, as
    /// during a migration. The node then has to flush, that is, route its queued proposals, again later.
    /// </summary>
    public bool IsHolding { get; private set; }

    /// <summary>
    /// True while the state is being migrated to a new version of the state machine. All proposals wait meanwhile, on every member.
    /// </summary>
    public bool AwaitsMigration => features.Admission.AwaitsMigration;

    /// <summary>True if the state machine takes typed commands, and not plain bytes.</summary>
    public bool IsTyped => machine.Typed is not null;

    /// <summary>
    /// The delegate of <see cref="Convert"/>, which rewrites a proposal's command so that members of an earlier build can read it. It is
    /// cached, so that a batch of proposals does not allocate one.
    /// </summary>
    private Action<PendingProposal> Converter => field ??= Convert;

    /// <summary>
    /// Rewrites typed commands into the form that every member can read. Created on first use, because it needs the codec of a typed state
    /// machine that has started.
    /// </summary>
    private CommandForms Forms => field ??= new(node, machine.Codec!, () => features.Admission.TrustsPeers(_heardAt));

    /// <summary>
    /// Decides whether the proposals that have arrived may be appended or forwarded now, and rewrites their commands if an earlier build
    /// has to read them. Called once for each flush of those proposals. While no leader is known, it lets them pass unchanged.
    /// </summary>
    /// <returns>False if they must all stay queued, in order, until the stream's rules are known or a migration has ended.</returns>
    public bool Admit(OpenProposals open)
    {
        IsHolding = JobFence.Holds(node, open);
        if (IsHolding)
        {
            return false;
        }

        if (!machine.Traits.NeedsRules || open.Arrived == 0 || node.Core.Leader.IsNone)
        {
            return true;
        }

        Intake intake = features.Admission.Begin(features.Conditions);
        if (intake == Intake.Wait)
        {
            IsHolding = true;
            return false;
        }

        if (IsTyped)
        {
            Forms.Begin(features.Admission.RulesForConversion);
            if (intake == Intake.Convert)
            {
                open.SweepArrived(Converter);
            }
        }

        return true;
    }

    /// <summary>
    /// On the leader: true if a proposal has to stay queued. Either it needs the replicated time, which the leader cannot give yet, or it
    /// awaits the decision about an earlier command that has thrown. Sets <see cref="IsHolding"/> to the result.
    /// </summary>
    public bool Holds(PendingProposal proposal)
    {
        IsHolding = features.Admission.AwaitsTime(proposal.Kind, proposal.Data.Span) || features.Admission.AwaitsOutcome(proposal.Data);
        return IsHolding;
    }

    /// <summary>
    /// On the leader: adds the replicated time to a command that needs it, so that all members apply the command with the same time. Any
    /// other entry is returned unchanged.
    /// </summary>
    public ProposedEntry Stamp(ProposedEntry entry) =>
        features.Admission.Stamp(entry, isOperatorSql: machine.Traits.RunsOnlySql && OperatorChange.IsIn(entry.Data));

    /// <summary>
    /// Returns the refusal of a command that must stay out of the log, for example because it has no handler or needs a version that is not
    /// in effect. Null if it may be appended; its data has then been rewritten for the finalized build, if necessary.
    /// </summary>
    public ProposalRefused? WhyNot(PendingProposal proposal)
    {
        if (proposal.IsOfOperator)
        {
            return WhyNotOperatorChange(proposal);
        }

        if (machine.Typed is not { } typed || proposal.Kind != EntryKind.Normal)
        {
            return null;
        }

        if (features.Admission.WhyNot(proposal.Data, out ReadOnlyMemory<byte> command) is { } refusal)
        {
            return new ProposalRefused(refusal.AwaitsFinalization ? RefusalCode.VersionNotEffective : RefusalCode.Invalid, refusal.Reason);
        }

        if (OperatorChange.Is(command.Span))
        {
            return new ProposalRefused(RefusalCode.Invalid, "only an operator may make such a change");
        }

        if (typed.WhyUnhandled(command) is { } why)
        {
            return new ProposalRefused(RefusalCode.Invalid, why);
        }

        ProposalRefused? notConvertible = Forms.ToFinalized(proposal);
        return notConvertible ?? WhyNotRepeated(proposal);
    }

    /// <summary>
    /// Returns the refusal of an operator's change to the state: this state machine supports none, the stream's typed format does
    /// not allow it yet, the state has not moved to disk yet, or it has failed repeatedly. Null if it may be appended.
    /// </summary>
    private ProposalRefused? WhyNotOperatorChange(PendingProposal proposal)
    {
        if (!machine.Traits.IsOnDisk)
        {
            return new ProposalRefused(RefusalCode.Invalid, OperatorQuery.NotSupported);
        }

        if (features.Admission.Rules.Format < LogRules.OperatorFormat || !features.Conditions.IsOnDisk)
        {
            return new ProposalRefused(
                RefusalCode.VersionNotEffective,
                "the previous build could not apply the change. Finish the deployment on all nodes, and if it is held, "
                + "run 'raftactors finalize'");
        }

        return WhyNotRepeated(proposal);
    }

    /// <summary>
    /// Returns the refusal of a command that has thrown repeatedly, and has used up its share of the stream's time for being undone. Null
    /// if it may be appended; a copy of such a command then counts as its next trial.
    /// </summary>
    private ProposalRefused? WhyNotRepeated(PendingProposal proposal) =>
        features.Admission.WhyNotAgain(proposal.Data) is { } failure ? new ProposalRefused(RefusalCode.CommandFailed, failure) : null;

    /// <summary>
    /// Rewrites a client's command for the finalized build, so that every member can read it. If that is impossible, the proposal is
    /// refused. Operators' changes and session requests are left alone.
    /// </summary>
    private void Convert(PendingProposal proposal)
    {
        if (proposal.IsOfOperator || proposal.Kind != EntryKind.Normal)
        {
            return;
        }

        if (Forms.ToFinalized(proposal) is { } refusal)
        {
            proposal.Answer(refusal);
        }
    }
}
