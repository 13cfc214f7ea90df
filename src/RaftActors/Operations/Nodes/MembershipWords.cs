using System.Collections.Immutable;
using System.Diagnostics.CodeAnalysis;
using System.Globalization;
using RaftActors.Internal.Configuration;
using RaftActors.Internal.Diagnostics;

namespace RaftActors.Internal.Operations.Nodes;

/// <summary>
/// Changes of the membership as words of a request, for instance <c>member-add 1 4 voter host:4053 0 60000</c>: stream, what is wanted, and
/// how many milliseconds to wait. Words are only ever added, so that nodes of two versions understand each other.
/// </summary>
internal static class MembershipWords
{
    public const string Add = "member-add";
    public const string Remove = "member-remove";
    public const string ChangeKind = "member-change";
    public const string Replace = "member-replace";
    public const string Quorum = "quorum";
    private const string WithQuorum = "quorum=";

    /// <summary>The request.</summary>
    public static string Write(StreamId stream, MembershipChange change, TimeSpan timeout)
    {
        string words = change switch
        {
            MembershipChange.Add { Member: var m } =>
                Words($"{Add} {stream} {m.Id.Value} {MemberKinds.WordFor(m.Kind)} {m.Address} {m.Priority}")
                + Place(m.Group == 0 ? null : m.Group),
            MembershipChange.Remove remove => Words($"{Remove} {stream} {remove.Id.Value}"),
            MembershipChange.ChangeKind to =>
                Words($"{ChangeKind} {stream} {to.Id.Value} {MemberKinds.WordFor(to.Kind)} {Number(to.Priority)}{Place(to.Group)}"),
            MembershipChange.Replace { Members: var all } => Words($"{Replace} {stream} {string.Join(',', all.Select(WordFor))}"),
            MembershipChange.ChangeQuorum { Quorum: { } rule } => Words($"{Quorum} {stream} {rule.Commit} {rule.Election} {Groups(rule)}"),
            _ => throw new ArgumentException($"A {change.GetType().Name} cannot be asked of another node.", nameof(change)),
        };
        string wait = Words($"{Milliseconds(timeout)}");
        return change is MembershipChange.ChangeQuorum || change.Quorum is not { } with
            ? $"{words} {wait}"
            : Words($"{words} {wait} {WithQuorum}{with.Commit}/{with.Election}/{Groups(with)}");
    }

    /// <summary>The change that the words of a request ask for; false when they ask for something else, or are not complete.</summary>
    public static bool TryRead(string[] words, [NotNullWhen(true)] out MembershipChange? change, out TimeSpan timeout)
    {
        QuorumRule? rule = null;
        bool hasRule = words[^1].StartsWith(WithQuorum, StringComparison.Ordinal);
        bool isRuleRead = !hasRule || TryRule(words[^1][WithQuorum.Length..].Split('/'), out rule);
        string[] rest = hasRule ? words[..^1] : words;
        change = null;
        if (!TryTime(rest[^1], out timeout) || !isRuleRead)
        {
            return false;
        }

        change = rest switch
        {
            [Add, _, var id, var kind, var address, var priority, .. var group, _]
                when TryMember([id, kind, priority, group is [] ? "0" : group[0], address], out Member? member) && group.Length < 2 =>
                new MembershipChange.Add(member),
            [Remove, _, var id, _] when TryNode(id, out NodeId node) => new MembershipChange.Remove(node),
            [ChangeKind, _, var id, var kind, var priority, .. var group, _]
                when TryNode(id, out NodeId node) && TryKind(kind, out MemberKind to) && TryNumber(priority, out int? wanted)
                    && TryNumber(group is [] ? "-" : group[0], out int? place) && group.Length < 2 =>
                new MembershipChange.ChangeKind(node, to, wanted, place),
            [Replace, _, var members, _] when TryMembers(members, out ImmutableArray<Member> all) => new MembershipChange.Replace(all),
            [Quorum, _, var commit, var election, var groups, _] when !hasRule
                && TryRule([commit, election, groups], out QuorumRule? only) =>
                new MembershipChange.ChangeQuorum(only),
            _ => null,
        };
        change = change is null || rule is null ? change : change with { Quorum = rule };
        return change is not null;
    }

    public static bool TryNode(string word, out NodeId node, bool allowNone = false)
    {
        uint? id = AdminWords.Number<uint>(word);
        node = new NodeId(id ?? 0);
        return id is not null && (allowNone || !node.IsNone);
    }

    public static bool TryTime(string word, out TimeSpan time)
    {
        time = TimeSpan.FromMilliseconds(AdminWords.Number<int>(word) ?? 0);
        return time > TimeSpan.Zero;
    }

    public static int Milliseconds(TimeSpan timeout) => (int)Math.Clamp(timeout.TotalMilliseconds, 1, int.MaxValue);

    private static string Words(FormattableString words) => words.ToString(CultureInfo.InvariantCulture);

    private static string WordFor(Member member) =>
        Words($"{member.Id.Value}:{MemberKinds.WordFor(member.Kind)}:{member.Priority}:{member.Group}:{member.Address}");

    private static string Number(int? number) => number?.ToString(CultureInfo.InvariantCulture) ?? "-";

    // Left out where there is none.
    private static string Place(int? group) => group is null ? string.Empty : " " + Number(group);

    private static string Groups(QuorumRule rule) => rule.RequiredGroups.IsEmpty ? "-" : string.Join(',', rule.RequiredGroups);

    private static bool TryNumber(string word, out int? number)
    {
        bool isNumber = int.TryParse(word, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out int value);
        number = isNumber ? value : null;
        return isNumber || word == "-";
    }

    private static bool TryRule(string[] words, [NotNullWhen(true)] out QuorumRule? rule)
    {
        rule = null;
        if (words.Length != 3 || !TryNumber(words[0], out int? commit) || !TryNumber(words[1], out int? election)
            || !RecoveryWords.TryNumbers(words[2], out ImmutableArray<int> groups))
        {
            return false;
        }

        rule = new QuorumRule { Commit = commit ?? 0, Election = election ?? 0, RequiredGroups = groups };
        return true;
    }

    private static bool TryKind(string word, out MemberKind kind) => MemberKinds.WordFor(kind = MemberKinds.KindOf(word)) == word;

    private static bool TryMembers(string word, out ImmutableArray<Member> members)
    {
        string[] items = word.Split(',');
        members = [.. items.Select(one => TryMember(one.Split(':', 5), out Member? member) ? member : null).OfType<Member>()];
        return members.Length == items.Length && members.All(member => PeerAddress.IsValid(member.Address));
    }

    /// <summary>Id, kind, priority, group, address.</summary>
    private static bool TryMember(string[] words, [NotNullWhen(true)] out Member? member)
    {
        member = null;
        if (words.Length != 5 || !TryNode(words[0], out NodeId id) || !TryKind(words[1], out MemberKind kind)
            || !TryNumber(words[2], out int? priority) || !TryNumber(words[3], out int? group))
        {
            return false;
        }

        member = new Member(id, kind, words[4]) { Priority = priority ?? 0, Group = group ?? 0 };
        return true;
    }
}
