using RaftActors.Internal.Diagnostics.LogLines;
using RaftActors.Internal.Members.FsmCaller.Stores;
using RaftActors.Internal.Members.Replicator;

namespace RaftActors.Internal.Members.Node;

/// <summary>
/// Which stream this member belongs to, and which history of it since the last forced recovery. Its frames say both; who belongs to another
/// stream, or lost its journal, is reported.
/// </summary>
internal sealed class MemberIdentity(INode node, MemberChannels channels, VetoWatch vetoes)
{
    private StreamId Id => node.Link.Id;

    private NodeId Me => node.Link.Self;

    /// <summary>The node runs: what it sends from now on says who it is.</summary>
    public void Start()
    {
        RaftCore core = node.Core;
        node.Link.Status.Identity = node.Link.Status.Identity with
        {
            Incarnation = core.Incarnation,
            Stream = core.Identity,
            Generation = core.Generation,
            IsRehearsal = node.Link.Definition.IsInRehearsal,
        };
        CompareWithConfiguration();
        if (core.Founding is not null && !node.Link.Gate.HasRun && !node.Link.Status.IsImportDue)
        {
            node.Link.HadDataAtStart = true;
            NoteUnusedFile();
        }

        if (core.Founding is null && node.Link.Definition is { Import: { Exists: false } import, Join: false, Members.Length: > 1 })
        {
            ImportLogLines.LacksFile(node.Log, Id, Me, import.WhyMissing);
        }

        node.Link.Status.IsImportDue = false;
        node.Link.Status.FileDifference = null;
    }

    /// <summary>Carries out an effect if it is about identities.</summary>
    public bool Run(Effect effect)
    {
        switch (effect)
        {
            case Effect.StreamIdentified identified:
                node.Link.Status.Identity = node.Link.Status.Identity with { Stream = node.Core.Identity };
                node.Link.OnHasData?.Invoke();
                LogLines.StreamIdentified(node.Log, Id, Me, identified.Identity);
                return true;
            case Effect.StrangerRefused refused:
                string where = channels.Find(refused.From) is { } channel ? $" at {channel.Address}" : string.Empty;
                if (refused.Evidence is { } evidence)
                {
                    FoundingLogLines.Conflict(node.Log, Id, Me, $"node {refused.From}{where}", evidence);
                }
                else
                {
                    LogLines.StrangerRefused(node.Log, Id, Me, $"node {refused.From}{where}", refused);
                }

                return true;
            case Effect.FoundingStored stored:
                OnFounded(stored.Founding, stored.Absent);
                return true;
            case Effect.FoundingVetoed vetoed:
                vetoes.OnPeerVeto(vetoed.By);
                return true;
            case Effect.FoundingDue:
                OnFoundingDue(node.Link.Definition.Import!);
                return true;
            case Effect.FileComparisonDue:
                ReadFile(isAgreed: false, $"{node.Link.Definition.Import!.Path} is read, to compare it with the other founders' data");
                return true;
            case Effect.FilesCompared compared:
                OnFilesCompared(compared.Difference);
                return true;
            case Effect.CommittedEntryDisputed disputed:
                node.Fail(disputed.Reason, new CommittedEntryDisputedException(disputed.Reason));
                return true;
            case Effect.IncarnationRefused refused:
                LogLines.MemberLostJournal(node.Log, Id, Me, refused);
                node.Publish(new StreamMemberLostJournal(Id, Me, refused.Member));
                return true;
            case Effect.AcknowledgementForgotten forgotten:
                LogLines.AcknowledgementForgotten(node.Log, Id, Me, forgotten);
                return true;
            case Effect.JournalWasLost lost:
                LogLines.JournalWasLost(node.Log, Id, Me, lost.By);
                node.Publish(new StreamMemberLostJournal(Id, Me, Me));
                return true;
            case Effect.RecoveryDone done:
                LogLines.RecoveryForced(node.Log, Id, Me, done, node.Core.Membership);
                BeginGeneration(Me);
                return true;
            case Effect.RecoveryFollowed followed:
                LogLines.RecoveryFollowed(node.Log, Id, Me, followed.Generation, followed.By);
                BeginGeneration(followed.Generation.Origin);
                return true;
            case Effect.Fenced fenced:
                node.Publish(new StreamMemberFenced(Id, Me, fenced.Generation));
                node.Fail(fenced.Reason, new MemberFencedException(fenced.Generation, fenced.Generation.Origin));
                return true;
            default:
                return false;
        }
    }

    private void OnFounded(Founding founding, IReadOnlyList<NodeId> absent)
    {
        vetoes.OnFounded();
        node.Link.Status.FileDifference = null;
        channels.Adopt(node.Core.Membership);
        NoteUnusedFile();
        if (founding is { IsExact: true, Joins: false })
        {
            FoundingLogLines.Founded(node.Log, Id, Me, MembershipText.Describe(founding.Membership));
        }

        // A catalog knows that its streams are new.
        if (node.Link.Definition.IsDeclared && absent.Count > 0)
        {
            FoundingLogLines.FoundedByQuorum(node.Log, Id, Me, string.Join(", ", absent));
        }

        // A migrated journal was compared at the start.
        if (node.Core.Term == Term.Zero)
        {
            CompareWithConfiguration();
        }
    }

    private void OnFoundingDue(FileImport import)
    {
        if (import.Exists)
        {
            ReadFile(isAgreed: true, $"the stream is new, so {import.Path} is imported");
        }
        else if (node.Link.Definition.Members.Length == 1 && !node.IsEnding)
        {
            node.Fail($"{import.WhyMissing}. Provide the file, or remove importFrom or ImportFrom to start empty", null);
        }
    }

    /// <summary>Ends this run of the node, because the file is loaded in the member's folder, and imported into its journal.</summary>
    private void ReadFile(bool isAgreed, string reason)
    {
        if (!node.IsEnding)
        {
            node.Link.Status.IsImportAgreed = isAgreed;
            node.Link.Status.IsImportDue = true;
            node.Restart(reason);
        }
    }

    private void OnFilesCompared(string? difference)
    {
        node.Link.Status.FileDifference = difference;
        if (difference is not null)
        {
            ImportLogLines.FilesDiffer(node.Log, Id, Me, difference);
        }
    }

    private void NoteUnusedFile()
    {
        if (node.Link.Definition is { Import: { Exists: true } import, Join: false })
        {
            ImportLogLines.NotImported(node.Log, Id, Me, import.Path);
        }
    }

    private void CompareWithConfiguration()
    {
        if (node.Link.Definition.Join)
        {
            return;
        }

        string configured = MembershipText.Describe(node.Link.Definition.InitialMembership);
        string stored = MembershipText.Describe(node.Core.Membership);
        if (MembershipText.WhyNotAdded(node.Core, node.Link) is { } advice)
        {
            FoundingLogLines.WaitsToBeAdded(node.Log, Id, Me, configured, advice);
        }
        else if (!string.Equals(configured, stored, StringComparison.Ordinal))
        {
            FoundingLogLines.ListDiffers(node.Log, Id, Me, configured, stored);
        }
    }

    private void BeginGeneration(NodeId origin)
    {
        node.Link.Status.Identity = node.Link.Status.Identity with { Generation = node.Core.Generation };
        node.Publish(new StreamRecoveryForced(Id, Me, node.Core.Generation, origin));
    }
}
