using RaftActors.Configuration;
using RaftActors.Internal.Configuration;
using RaftActors.Threads;

namespace RaftActors.Internal.Operations.Backup;

/// <summary>
/// Decides whether a restore may create production or a rehearsal. Both mistakes are grave: a rehearsal that runs jobs repeats their
/// effects, and production that runs none omits them. So a rehearsal is never inferred, and production only for a node that restores its
/// own backups.
/// </summary>
/// <param name="settings">Those of the restored node.</param>
/// <param name="node">Its ID.</param>
/// <param name="folder">The source; null for backup files, which say nothing about their cluster's nodes.</param>
internal sealed class PurposeCheck(RaftSettings settings, NodeId node, IRestoreSource? folder)
{
    private const string Choices = "Set it to production if the new cluster replaces the old one, or to rehearsal for a test, which "
        + "runs no jobs and writes no backups. The tool takes --as, and code RestoreOptions.Purpose. Nothing was changed";

    /// <summary>
    /// The node restores at its start, and was given no source but its own backup folder. That stands in for the addresses, which release
    /// 0.7.0 has not written to the folder.
    /// </summary>
    public bool NamesNoOtherSource { get; init; }

    /// <summary>The node has been part of a rehearsal, so only the operator can make it production.</summary>
    public bool HasRehearsed { get; init; }

    /// <summary>Returns the purpose that was asked for, or else the one that is evident.</summary>
    /// <exception cref="RaftConfigurationException">None is evident, or a rehearsal would take the place of production.</exception>
    /// <exception cref="BackupException">The cluster that production would replace still runs.</exception>
    public async Task<RestorePurpose> DecideAsync(RestorePurpose? asked, CancellationToken cancellation)
    {
        string? former = folder is null ? null : await OwnThread.Run(FindFormerAddress).ConfigureAwait(false);
        bool hasSameAddress = former is [_, ..]
            && former.Equals(settings.Nodes.GetValueOrDefault(node), StringComparison.OrdinalIgnoreCase);
        if (asked == RestorePurpose.Rehearsal)
        {
            return !hasSameAddress ? RestorePurpose.Rehearsal : throw new RaftConfigurationException(
                RestoreAs.Key,
                "rehearsal",
                $"is wrong for node {node}, which has the address and the backup path of production. For a real restore, remove the "
                + "setting. For a rehearsal, use another Raft:BackupPath. Nothing was changed");
        }

        bool isSameNode = former is "" ? NamesNoOtherSource : hasSameAddress;
        if (asked is null && (!isSameNode || HasRehearsed))
        {
            throw new RaftConfigurationException(
                RestoreAs.Key, null, $"must say what this restore is for, because {WhyUnknown(former)}. {Choices}");
        }

        // Also if production was asked for: a rehearsal may have copied that setting with all the others.
        if (folder is not null && await folder.FindWriterInPlaceOfAsync(node, cancellation).ConfigureAwait(false) is { } writer)
        {
            throw new BackupException(
                $"The old cluster still runs: {writer} writes to the backup folder, and a second production would repeat its jobs. Nothing "
                + "was changed. Stop that cluster, or for a test beside it, set Raft:RestoreAs to rehearsal (the tool takes --as).");
        }

        return RestorePurpose.Production;
    }

    /// <summary>
    /// The address of the node that has last written under this ID; empty if it is not known, and null unless those files are in this
    /// node's own backup folder. It blocks.
    /// </summary>
    private string? FindFormerAddress() =>
        folder?.LastWriterAs(node) is { } last && settings.Backup is { } own && Directory.Exists(Path.Combine(own.Folder, last.Folder))
            ? last.Address
            : null;

    private string WhyUnknown(string? former) => former switch
    {
        _ when HasRehearsed => $"node {node} has been part of a rehearsal",
        _ when folder is null => "a backup file does not show whether its cluster still runs",
        null => $"node {node} has not written these backups to its own backup path",
        "" => $"the backups do not say at which address node {node} was",
        _ => $"node {node} has written the backups at another address, {former}",
    };
}
