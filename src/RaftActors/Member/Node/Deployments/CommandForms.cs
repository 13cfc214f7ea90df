using RaftActors.Features.Commands;
using RaftActors.Features.Versions;
using RaftActors.Internal.Client.Codecs;
using RaftActors.Internal.Client.Requests;
using RaftActors.Internal.Members.FsmCaller.Deployments;
using RaftActors.Internal.Values;

namespace RaftActors.Internal.Members.Node.Deployments;

/// <summary>Gives a proposal the form that the rules at the end of the log ask for, or returns the refusal if it has none.</summary>
internal sealed class CommandForms(INode node, FinalizedCodec codec, Func<bool> trustsPeers)
{
    private LogRules _atEnd = LogRules.None;
    private FinalizedForm? _form;
    private bool? _trustsPeers;

    /// <summary>A member may run release 0.2.0.</summary>
    public bool IsLegacy => _atEnd.Format == 0;

    private bool TrustsPeers => _trustsPeers ??= trustsPeers();

    /// <summary>Precedes each batch.</summary>
    public void Begin(LogRules atEnd)
    {
        if (!ReferenceEquals(atEnd, _atEnd))
        {
            _form = codec.FormUnder(atEnd);
        }

        (_atEnd, _trustsPeers) = (atEnd, null);
    }

    public ProposalRefused? ToFinalized(PendingProposal proposal)
    {
        // A client in another process may be of any build.
        bool isForeign = proposal is ForeignProposal || (proposal is PeerProposal && (_form is not null || !TrustsPeers));
        if ((_form is null && !isForeign) || IsLegacy || RequiresLaterVersion(proposal.Data))
        {
            return null;
        }

        try
        {
            if (codec.Rewrite(proposal.Data, _form) is not { } rewritten)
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

    public ProposalRefused? ToLegacy(PendingProposal proposal)
    {
        try
        {
            proposal.Data = codec.ToLegacy(proposal.Data);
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

    // The leader refuses it, unless the version has just become effective.
    private bool RequiresLaterVersion(ReadOnlyMemory<byte> proposal) =>
        CommandVersion.Of((CommandEnvelope.TryRead(proposal)?.Command ?? proposal).Span) > _atEnd.Version;
}
