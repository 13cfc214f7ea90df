using System.Globalization;

namespace RaftActors.Protocol;

/// <summary>
/// The part of a <see cref="FoundingSurvey"/> that compares the files which the founders are to import. A member may import only when
/// every other founder has just answered that it has the same content, or no file. See docs/internals/state-checks.md, "Comparing the
/// founders' files".
/// </summary>
/// <remarks>
/// A core keeps its file for its whole run, and counts only answers to the questions of that run. So of two members with different files,
/// the one whose run began later gets no consent from the other, and they never both import.
/// </remarks>
internal sealed class FileComparison(RaftState state)
{
    /// <summary>What each empty founder has said about its file.</summary>
    private readonly Dictionary<NodeId, Statement> _statements = [];

    /// <summary>
    /// The nodes that hold the stream and keep this member from joining it, each with the stream's identity as far as it knows one. That is
    /// not the identity that this member's file would give.
    /// </summary>
    private readonly Dictionary<NodeId, StreamIdentity> _holders = [];

    /// <summary>The <see cref="WhyRefused"/> that the runtime was last told.</summary>
    private string? _reported;

    /// <summary>True if this member or another founder is set to import a file. Nobody founds an empty stream then.</summary>
    public bool IsNeeded => state.Options.DefersFounding || _statements.Values.Any(peer => peer.Imports);

    /// <summary>The founders that have to be asked again, because their last answer is missing or too old to count.</summary>
    public IEnumerable<NodeId> Unconfirmed => IsNeeded ? Peers.Where(id => Confirmed(id) is null && !_holders.ContainsKey(id)) : [];

    /// <summary>Names the nodes whose data differs, and the remedy; null if no difference is known.</summary>
    public string? WhyRefused => DescribeOtherStream() ?? DescribeDifferentFiles();

    private FoundingFile? Own => state.Options.FoundingFile;

    private IEnumerable<NodeId> Peers => state.Configured.Peers(state.Self);

    /// <summary>Notes what an empty founder says about its file.</summary>
    /// <param name="from">The founder.</param>
    /// <param name="peer">Its introduction.</param>
    /// <param name="isAnswer">True if that answers this member's open question. Any other message may be of an earlier run.</param>
    /// <returns>True if the founder has another file than before, so that answers which are still on their way must not count.</returns>
    public bool Hear(NodeId from, Introduction peer, bool isAnswer)
    {
        _holders.Remove(from);
        Statement heard = new(peer.ComparesFiles, peer.DefersFounding, peer.File, isAnswer ? state.Now : null);
        Statement? known = _statements.GetValueOrDefault(from);
        bool isSame = known is not null && known.Imports == heard.Imports && known.File == heard.File;
        bool isNews = !isAnswer && !isSame && heard.Imports;
        if (isAnswer || isNews || known is null)
        {
            _statements[from] = heard;
        }
        else if (!isSame)
        {
            // Only an answer withdraws an import, because a delayed message could let this member found an empty stream.
            _statements[from] = known with { AnsweredAt = null };
        }

        Report();
        return isNews;
    }

    /// <summary>
    /// Decides whether this founder may take part in the stream that a peer holds. If it has a file and has never taken part, the stream
    /// must have been founded with the same content: otherwise the file would be dropped unnoticed. A founder that the peer has met before
    /// has lost its disk, and its file is a leftover.
    /// </summary>
    public bool MayJoin(NodeId from, Introduction holder)
    {
        bool hasTakenPart = holder.Known.Any(met => met.Member == state.Self) || holder.Membership!.Find(state.Self) is null;
        if (Own is not { } file || hasTakenPart || IsOf(holder.LogIdentity, file))
        {
            return true;
        }

        _statements.Remove(from);
        _holders[from] = holder.LogIdentity;
        if (file == FoundingFile.Unread && holder.LogIdentity.IsGiven)
        {
            state.Emit(new Effect.FileComparisonDue());
        }

        Report();
        return false;
    }

    /// <summary>Asks the runtime to read this member's file if there is one to compare it with, or to import it if all consent.</summary>
    /// <param name="areListsEqual">True if all founders are empty, and list the same members.</param>
    public void Conclude(bool areListsEqual)
    {
        if (Own == FoundingFile.Unread && Peers.Any(id => Confirmed(id)?.File is not null))
        {
            state.Emit(new Effect.FileComparisonDue());
        }
        else if (state.Options.DefersFounding && areListsEqual && Peers.All(Consents))
        {
            state.Emit(new Effect.FoundingDue());
        }
    }

    /// <summary>What this member waits for from a founder as far as files are concerned; null for nothing.</summary>
    public string? WhyWaitsFor(NodeId id)
    {
        if (_holders.ContainsKey(id))
        {
            return $"node {id} has started the stream, and has not shown that it was with the file of this node";
        }

        return !IsNeeded ? null : Confirmed(id) switch
        {
            null => $"node {id} has not answered",
            { Compares: false } => $"node {id} runs a release that cannot compare the files to import, and has to be upgraded",
            { Imports: true, File: null } when Own is null => $"node {id} is set to import a file that it does not have",
            { File: not null } when Own is null => $"node {id} has yet to import its file",
            { File: var file } when file == FoundingFile.Unread => $"node {id} has yet to read its file",
            _ => null,
        };
    }

    private static bool IsRead(FoundingFile? file) => file is not null && file != FoundingFile.Unread;

    private static bool IsOf(StreamIdentity stream, FoundingFile file) => IsRead(file) && stream == StreamIdentity.Draw(file.Fingerprint);

    private static string Describe(FoundingFile file) =>
        string.Create(CultureInfo.InvariantCulture, $"{file.Rows} rows, version {file.Version}, content {file.Fingerprint:x16}");

    private static string Describe(IEnumerable<NodeId> nodes) =>
        nodes.Order().ToArray() is [_, _, ..] several ? $"nodes {string.Join(',', several)}" : $"node {nodes.First()}";

    /// <summary>The founder's statement if it is a recent answer. A founder that has been silent since may have got another file.</summary>
    private Statement? Confirmed(NodeId id) =>
        _statements.GetValueOrDefault(id) is { } peer && state.Now - peer.AnsweredAt <= 2 * state.Options.ElectionTimeoutMax ? peer : null;

    private bool Consents(NodeId id) =>
        Confirmed(id) is { Compares: true } peer && (peer.File is null || (IsRead(Own) && peer.File.Fingerprint == Own!.Fingerprint));

    private string? DescribeDifferentFiles()
    {
        string[] sides =
        [
            .. _statements.Select(peer => (Node: peer.Key, peer.Value.File)).Append((Node: state.Self, File: Own))
                .Where(founder => IsRead(founder.File)).OrderBy(founder => founder.Node).GroupBy(founder => founder.File!.Fingerprint)
                .Select(same => $"{Describe(same.Select(founder => founder.Node))}: {Describe(same.First().File!)}"),
        ];
        return sides.Length < 2 ? null
            : $"the founders have different files to import ({string.Join("; ", sides)}), so nothing is imported. "
                + "Replace or remove each wrong file, and restart its node";
    }

    private string? DescribeOtherStream()
    {
        NodeId[] holders = [.. _holders.Where(holder => holder.Value.IsGiven).Select(holder => holder.Key)];
        return holders is [] || !IsRead(Own) ? null
            : $"the stream on {Describe(holders)} was not founded with the file that node {state.Self} is to import ({Describe(Own!)}), "
                + $"so node {state.Self} does not join it. If that file is wrong, remove it, and restart its node. If it is right, stop "
                + "the other nodes, move their data and their files aside, and start them again, which gives up their writes";
    }

    private void Report()
    {
        string? reason = WhyRefused;
        if (!string.Equals(reason, _reported, StringComparison.Ordinal))
        {
            _reported = reason;
            state.Emit(new Effect.FilesCompared(reason));
        }
    }

    /// <param name="Compares">False for a release up to 0.7.0, which says nothing about its file.</param>
    /// <param name="Imports">The founder is set to import a file, whether it has one or not.</param>
    /// <param name="File">Its file; null for none.</param>
    /// <param name="AnsweredAt">When it last said so in an answer; null if it has not.</param>
    private sealed record Statement(bool Compares, bool Imports, FoundingFile? File, TimeSpan? AnsweredAt);
}
