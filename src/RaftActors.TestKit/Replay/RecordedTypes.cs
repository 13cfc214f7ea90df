using System.Globalization;
using System.Text;
using System.Text.RegularExpressions;
using RaftActors.Internal.Values;

namespace RaftActors.TestKit.Replay;

/// <summary>The <see cref="Internal.Values.Schema"/> of one build as a text file that people can review.</summary>
/// <remarks>
/// Extend-only: lines that start with an unknown word, or with <c>#</c>, are skipped. <c>version</c> and <c>state</c> are followed by their
/// values. <c>type</c> or <c>event</c> is followed by a name and the names of its bases, and then by an indented line for each member, with
/// its name and type. A name has its namespace, and <c>`</c> with the number of type parameters if there are any.
/// </remarks>
/// <param name="Version">The state machine version.</param>
/// <param name="Schema">What a stream records when that build is finalized.</param>
/// <param name="Events">The entries of the schema that are events.</param>
internal sealed partial record RecordedTypes(int Version, Schema Schema, IReadOnlySet<int> Events)
{
    private const string Indent = "    ";

    /// <exception cref="FormatException">The file is damaged.</exception>
    public static RecordedTypes Parse(IEnumerable<string> lines)
    {
        (int? version, string state) = (null, Schema.NoState);
        List<(string[] Head, List<string[]> Members)> types = [];
        foreach (string line in lines)
        {
            switch (line.Split(' ', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries))
            {
                case [_, ..] member when line[0] == ' ' && types.Count > 0:
                    types[^1].Members.Add(member);
                    break;
                case ["version", var number]:
                    version = int.Parse(number, CultureInfo.InvariantCulture);
                    break;
                case ["state", var text]:
                    state = text;
                    break;
                case ["type" or "event", _, ..] head:
                    types.Add((head, []));
                    break;
                case ["<<<<<<<", ..]:
                    throw new FormatException("It has a merge conflict. Keep both sides, each as a file with a number of its own.");
            }
        }

        Dictionary<string, int> numbers = types.Index().ToDictionary(type => type.Item.Head[1], type => type.Index, StringComparer.Ordinal);
        return new(
            version ?? throw new FormatException("It has no version."),
            new Schema(0, Numbered(state), [.. types.Select(type => EntryOf(type.Head, type.Members))]),
            types.Index().Where(type => type.Item.Head[0] == "event").Select(type => type.Index).ToHashSet());

        string Numbered(string text) => Word().Replace(
            text, word => numbers.TryGetValue(word.Value, out int number) ? FormattableString.Invariant($"#{number}") : word.Value);

        Schema.Entry EntryOf(string[] head, List<string[]> members)
        {
            string[] parts = head[1].TrimEnd('\'').Split('`');
            string full = Uri.UnescapeDataString(parts[0]), name = TypeNames.LastSegment(full);
            return new(
                full[..^name.Length].TrimEnd('.'),
                name,
                parts is [_, var arity] ? int.Parse(arity, CultureInfo.InvariantCulture) : 0,
                [.. head.Skip(3).Select(parent => numbers[parent])],
                [.. members.Select(member => (member[0], Numbered(member.ElementAtOrDefault(1) ?? string.Empty)))]);
        }
    }

    public string Format()
    {
        List<string> names = [];
        foreach (Schema.Entry entry in Schema.Entries)
        {
            // The dot tells a type without a namespace from a framework type, and the apostrophe tells namesakes of two assemblies.
            string name = Syntax().Replace($"{entry.Scope}.{entry.Name}", sign => Uri.EscapeDataString(sign.Value))
                + (entry.Arity == 0 ? null : FormattableString.Invariant($"`{entry.Arity}"));
            names.Add(name + new string('\'', names.Count(other => other.TrimEnd('\'') == name)));
        }

        StringBuilder text = new(FormattableString.Invariant($"version {Version}\n"));
        text.Append(Schema.State == Schema.NoState ? null : $"state {Named(Schema.State)}\n");
        foreach ((int number, Schema.Entry entry) in Schema.Entries.Index())
        {
            text.Append(Events.Contains(number) ? "\nevent " : "\ntype ").Append(names[number]).Append(entry.Bases is [] ? null : " : ")
                .AppendJoin(' ', entry.Bases.Select(parent => names[parent])).Append('\n')
                .AppendJoin(null, entry.Members.Select(member => $"{Indent}{member.Name} {Named(member.Type)}".TrimEnd() + "\n"));
        }

        return text.ToString();

        string Named(string type) =>
            Word().Replace(type, word => word.Value is ['#', .. var at] ? names[int.Parse(at, CultureInfo.InvariantCulture)] : word.Value);
    }

    [GeneratedRegex(@"[^][<>,? ]+", RegexOptions.NonBacktracking)]
    private static partial Regex Word();

    [GeneratedRegex("[][<>,? ]", RegexOptions.NonBacktracking)]
    private static partial Regex Syntax();
}
