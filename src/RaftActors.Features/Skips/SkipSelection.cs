using System.Collections.Immutable;

namespace RaftActors.Features.Skips;

/// <summary>The entries that one decision would skip.</summary>
/// <param name="Entries">Ascending. The first is the one that has stopped the members.</param>
/// <param name="Remark">What else the operator should know, as the end of a sentence.</param>
internal sealed record SkipSelection(ImmutableArray<LogIndex> Entries, string Remark)
{
    private const int MaxShown = 20;
    private const int MaxLineLength = 200;

    /// <summary>Names the entries, so that nothing is skipped that the operator was not told of.</summary>
    public string Confirmation => $"skip {this}";

    /// <summary>The part that these words name; null if there is none. More timers may have become due since they were shown.</summary>
    public SkipSelection? ConfirmedBy(string words)
    {
        for (int count = Entries.Length; count > 0; count--)
        {
            if ($"skip {Name(count)}" == words)
            {
                return this with { Entries = Entries[..count] };
            }
        }

        return null;
    }

    /// <summary>One line for each of the first entries, and then one for each type of command among the rest.</summary>
    public string Describe(Func<LogIndex, string> render)
    {
        IEnumerable<string> first = Entries.Take(MaxShown).Select(entry => $"Entry {entry}: {render(entry)}");
        IEnumerable<string> rest = Entries.Skip(MaxShown).CountBy(entry => render(entry).Split(' ', 2)[0])
            .OrderByDescending(type => type.Value).Take(MaxShown).Select(type => $"and {type.Value} more: {type.Key}");
        return string.Join('\n', first.Concat(rest).Select(OneLine));

        static string OneLine(string text) =>
            (text.Length > MaxLineLength ? $"{text[..MaxLineLength]}..." : text).ReplaceLineEndings(" ");
    }

    public override string ToString() => Name(Entries.Length);

    private string Name(int count) => count == 1 ? $"entry {Entries[0]}" : $"{count} entries from {Entries[0]} to {Entries[count - 1]}";
}
