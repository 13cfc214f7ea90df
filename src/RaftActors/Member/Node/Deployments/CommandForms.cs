using RaftActors.Features.Commands;
using RaftActors.Features.Versions;
using RaftActors.Internal.Client.Codecs;
using RaftActors.Internal.Client.Requests;
using RaftActors.Internal.Members.FsmCaller.Deployments;
using RaftActors.Internal.Values;

namespace RaftActors.Internal.Members.Node.Deployments;

/// <summary>
/// Rewrites typed commands before they enter the log, so that every member can read them during a rolling deployment: into the form of the
/// finalized build. A command that has no such form is refused. Only the node's actor uses it.
/// </summary>
internal sealed class CommandForms(INode node, FinalizedCodec codec, Func<bool> trustsPeers)
{
    /// <summary>
    /// The stream's rules (such as the command format, the state machine's version and its schema) for which the current batch of proposals
    /// is converted. They are normally those at the end of the log. <see cref="Begin"/> sets them.
    /// </summary>
    private LogRules _rules = LogRules.None;

    /// <summary>
    /// The form into which commands are rewritten during a rolling deployment: that of the finalized build, which is the build of the last
    /// completed deployment. Null if this build may write commands in its own form.
    /// </summary>
    private FinalizedForm? _finalizedForm;

    /// <summary>
    /// Caches, for the current batch of proposals, whether this leader can rely on its followers to have converted the commands that they
    /// forward. Null until that is first needed.
    /// </summary>
    private bool? _trustsPeers;

    /// <summary>
    /// True if this leader can rely on its followers to have converted the commands that they forward into a form that every member reads,
    /// so that it need not check them again. It is computed at most once for each batch.
    /// </summary>
    private bool TrustsPeers => _trustsPeers ??= trustsPeers();

    /// <summary>
    /// Prepares the conversion of a batch of proposals under these rules, which name the format, version and schema that all members can
    /// read. The form to convert into is looked up again only if the rules have changed.
    /// </summary>
    public void Begin(LogRules atEnd)
    {
        if (!ReferenceEquals(atEnd, _rules))
        {
            _finalizedForm = codec.FormUnder(atEnd);
        }

        _rules = atEnd;
        _trustsPeers = null;
    }

    /// <summary>
    /// Rewrites the proposal's command, where that is needed, into the form that the finalized build reads. That is the build of the last
    /// completed deployment, which other members may still run. Returns null if the proposal may proceed, or the refusal if the command has
    /// no such form, cannot be read here, or has become too large.
    /// </summary>
    public ProposalRefused? ToFinalized(PendingProposal proposal)
    {
        // A client in another process may be of any build, and so may a peer that forwards a command.
        bool isForeign = proposal is ForeignProposal || (proposal is PeerProposal && (_finalizedForm is not null || !TrustsPeers));
        bool mayNeedRewrite = _finalizedForm is not null || isForeign;
        if (!mayNeedRewrite || RequiresLaterVersion(proposal.Data))
        {
            return null;
        }

        try
        {
            if (codec.Rewrite(proposal.Data, _finalizedForm) is not { } rewritten)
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
            // This member cannot read the command. The others may, if they run the finalized build and this member an earlier one.
            bool othersMayReadIt = _finalizedForm is { IsRecorded: true } && node.Core.Role != Role.Leader;
            if (!isForeign || othersMayReadIt)
            {
                return null;
            }

            return new ProposalRefused(
                RefusalCode.VersionNotEffective,
                $"member {node.Link.Self} cannot read the command; a newer one has to wait until its deployment is finalized. {e.Message}");
        }
    }

    /// <summary>
    /// True if the command needs a later version of the state machine than the effective one. It is then not rewritten, because the leader
    /// refuses it, unless that version has just become effective.
    /// </summary>
    private bool RequiresLaterVersion(ReadOnlyMemory<byte> proposal) =>
        CommandVersion.Of((CommandEnvelope.TryRead(proposal)?.Command ?? proposal).Span) > _rules.Version;
}
