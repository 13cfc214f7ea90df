namespace RaftActors.Internal.Diagnostics;

/// <summary>The names of the kinds of members in statuses and in operators' requests.</summary>
internal static class MemberKinds
{
    public static string WordFor(MemberKind kind) => kind switch
    {
        MemberKind.Learner => "learner",
        MemberKind.LogOnly => "log-only",
        _ => "voter",
    };

    public static MemberKind KindOf(string? word) =>
        Enum.GetValues<MemberKind>().FirstOrDefault(k => WordFor(k) == word, MemberKind.Voter);
}
