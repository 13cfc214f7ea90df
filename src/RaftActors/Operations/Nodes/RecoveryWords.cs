using System.Collections.Immutable;
using System.Globalization;
using RaftActors.Internal.Configuration;

namespace RaftActors.Internal.Operations.Nodes;

/// <summary>Survivors and what they report, as words of a request: <c>1,2</c> and <c>2:LASTTERM:LASTINDEX:COMMITTERM:COMMITINDEX,...</c>; a dash for none.</summary>
internal static class RecoveryWords
{
    // Ends a survivor's report. Without it, a node of release 0.7.0 would recover without a new epoch.
    private const string ReadsGaps = ":gaps";

    public static string Write(IEnumerable<NodeId> survivors) => string.Join(',', survivors.Select(id => id.Value.ToString(CultureInfo.InvariantCulture)));

    public static string Write(IReadOnlyCollection<SurvivorReport> reports) => reports.Count == 0 ? "-" : string.Join(',', reports.Select(r =>
        string.Create(CultureInfo.InvariantCulture, $"{r.Id.Value}:{r.Last.Term.Value}:{r.Last.Index.Value}:{r.Committed.Term.Value}:{r.Committed.Index.Value}")
        + ReadsGaps));

    /// <summary>Where survivors are: <c>1=HOST:PORT,2=HOST:PORT</c>.</summary>
    public static string Write(IReadOnlyDictionary<NodeId, string> places) => string.Join(',', places.OrderBy(p => p.Key).Select(p => $"{p.Key}={p.Value}"));

    public static bool TryPlaces(string word, out ImmutableArray<(NodeId Id, string Address)> places) =>
        TryList(word, PlaceOf, out places) && !places.IsEmpty;

    public static bool TrySurvivors(string word, out ImmutableArray<NodeId> survivors)
    {
        bool isRead = TryNumbers(word, out ImmutableArray<int> numbers);
        survivors = [.. numbers.Select(n => new NodeId((uint)n))];
        return isRead && numbers.All(n => n > 0) && !survivors.IsEmpty;
    }

    public static bool TryReports(string word, out ImmutableArray<SurvivorReport> reports) => TryList(word, ReportOf, out reports);

    public static bool TryNumbers(string word, out ImmutableArray<int> numbers) => TryList(word, AdminWords.Number<int>, out numbers);

    private static bool TryList<T>(string word, Func<string, T?> read, out ImmutableArray<T> list)
        where T : struct
    {
        string[] items = word == "-" ? [] : word.Split(',');
        list = [.. items.Select(read).OfType<T>()];
        return list.Length == items.Length;
    }

    private static (NodeId Id, string Address)? PlaceOf(string item) =>
        item.Split('=', 2) is [var id, var address] && MembershipWords.TryNode(id, out NodeId node) && PeerAddress.IsValid(address)
            ? (node, address)
            : null;

    private static SurvivorReport? ReportOf(string item)
    {
        if (!item.EndsWith(ReadsGaps, StringComparison.Ordinal))
        {
            return null;
        }

        long?[] numbers = [.. item[..^ReadsGaps.Length].Split(':').Select(AdminWords.Number<long>)];
        return numbers is [long id, long lastTerm, long last, long commitTerm, long commit]
            ? new SurvivorReport(new NodeId((uint)id), EntryOf(lastTerm, last), EntryOf(commitTerm, commit))
            : null;

        static EntryId EntryOf(long term, long index) => new(new Term(term), new LogIndex(index));
    }
}
