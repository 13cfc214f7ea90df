using System.Collections.Immutable;
using System.Globalization;
using RaftActors.Configuration;

namespace RaftActors.Administration;

/// <summary>Survivors and what they report, as words of a request: <c>1,2</c> and <c>2:LASTTERM:LASTINDEX:COMMITTERM:COMMITINDEX,...</c>; a dash for none.</summary>
internal static class RecoveryWords
{
    // Ends the report of a survivor that reads gaps. Tools up to 0.3.0 never say so, and nodes up to 0.3.0 refuse it.
    private const string ReadsGaps = ":gaps";

    public static string Write(IEnumerable<NodeId> survivors) => string.Join(',', survivors.Select(id => id.Value.ToString(CultureInfo.InvariantCulture)));

    public static string Write(IReadOnlyCollection<SurvivorReport> reports) => reports.Count == 0 ? "-" : string.Join(',', reports.Select(r =>
        string.Create(CultureInfo.InvariantCulture, $"{r.Id.Value}:{r.Last.Term.Value}:{r.Last.Index.Value}:{r.Committed.Term.Value}:{r.Committed.Index.Value}")
        + (r.IsOlderRelease ? string.Empty : ReadsGaps)));

    /// <summary>Where survivors are: <c>1=HOST:PORT,2=HOST:PORT</c>.</summary>
    public static string Write(IReadOnlyDictionary<NodeId, string> places) => string.Join(',', places.OrderBy(p => p.Key).Select(p => $"{p.Key}={p.Value}"));

    public static bool TryPlaces(string word, out ImmutableArray<(NodeId Id, string Address)> places)
    {
        ImmutableArray<(NodeId Id, string Address)>.Builder read = ImmutableArray.CreateBuilder<(NodeId Id, string Address)>();
        places = [];
        foreach (string one in word.Split(','))
        {
            string[] parts = one.Split('=', 2);
            if (parts.Length != 2 || !uint.TryParse(parts[0], NumberStyles.None, CultureInfo.InvariantCulture, out uint id) || id == 0 || !PeerAddress.IsValid(parts[1]))
            {
                return false;
            }

            read.Add((new NodeId(id), parts[1]));
        }

        places = read.ToImmutable();
        return true;
    }

    public static bool TrySurvivors(string word, out ImmutableArray<NodeId> survivors)
    {
        bool isRead = TryNumbers(word, out ImmutableArray<int> numbers);
        survivors = [.. numbers.Select(n => new NodeId((uint)n))];
        return isRead && numbers.All(n => n > 0) && !survivors.IsEmpty;
    }

    public static bool TryReports(string word, out ImmutableArray<SurvivorReport> reports)
    {
        ImmutableArray<SurvivorReport>.Builder read = ImmutableArray.CreateBuilder<SurvivorReport>();
        reports = [];
        foreach (string one in word == "-" ? [] : word.Split(','))
        {
            bool readsGaps = one.EndsWith(ReadsGaps, StringComparison.Ordinal);
            string[] parts = (readsGaps ? one[..^ReadsGaps.Length] : one).Split(':');
            long[] numbers = new long[5];
            for (int i = 0; i < numbers.Length; i++)
            {
                if (parts.Length != numbers.Length || !long.TryParse(parts[i], NumberStyles.None, CultureInfo.InvariantCulture, out numbers[i]))
                {
                    return false;
                }
            }

            read.Add(new SurvivorReport(
                new NodeId((uint)numbers[0]),
                new EntryId(new Term(numbers[1]), new LogIndex(numbers[2])),
                new EntryId(new Term(numbers[3]), new LogIndex(numbers[4])))
            {
                IsOlderRelease = !readsGaps,
            });
        }

        reports = read.ToImmutable();
        return true;
    }

    public static bool TryNumbers(string word, out ImmutableArray<int> numbers)
    {
        ImmutableArray<int>.Builder read = ImmutableArray.CreateBuilder<int>();
        numbers = [];
        foreach (string one in word == "-" ? [] : word.Split(','))
        {
            if (!int.TryParse(one, NumberStyles.None, CultureInfo.InvariantCulture, out int number))
            {
                return false;
            }

            read.Add(number);
        }

        numbers = read.ToImmutable();
        return true;
    }
}
