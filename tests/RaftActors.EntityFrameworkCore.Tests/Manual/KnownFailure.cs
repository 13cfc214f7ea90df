using System.IO.Enumeration;
using System.Text.RegularExpressions;
using RaftActors.Tests.Shared;

namespace RaftActors.EntityFrameworkCore.Tests.Manual;

/// <summary>A row of the manual's lists of failing tests. That page is the only such list.</summary>
/// <param name="Suites">The names of its classes, with <c>*</c> for any text.</param>
/// <param name="Test">A method, all of whose cases fail, or a method and some of its arguments, with <c>*</c> for the others.</param>
/// <param name="Symptom">A part of the failure's message.</param>
/// <param name="FailsOnSqlite">It fails on a plain file too.</param>
internal sealed partial record KnownFailure(string Suites, string Test, string Symptom, bool FailsOnSqlite)
{
    public const string Path = "docs/internals/efcore-specification.md";

    public static string Page { get; } = File.ReadAllText(System.IO.Path.Combine(Repository.Root, Path));

    public static KnownFailure[] All { get; } = [.. Under("Tests that fail only here", false), .. Under("Tests that fail on both", true)];

    /// <summary>Null if the test must pass.</summary>
    /// <param name="suite">Its class, in <see cref="OnRaft"/> or <see cref="OnSqlite"/>.</param>
    /// <param name="test">Its method and arguments, as xunit shows them.</param>
    public static KnownFailure? Of(Type suite, string test) => All.FirstOrDefault(known => known.Covers(suite, test));

    public bool Covers(Type suite, string test) =>
        (suite.DeclaringType == typeof(OnRaft) || (FailsOnSqlite && suite.DeclaringType == typeof(OnSqlite)))
        && FileSystemName.MatchesSimpleExpression(Suites, suite.Name)
        && (test.Split('(')[0] == Test || FileSystemName.MatchesSimpleExpression(Test, test));

    private static IEnumerable<KnownFailure> Under(string heading, bool failsOnSqlite) =>
        from Match row in Row().Matches(Page.Split($"\n## {heading}")[1].Split("\n## ")[0])
        select new KnownFailure(row.Groups[1].Value, row.Groups[2].Value, row.Groups[3].Value, failsOnSqlite);

    [GeneratedRegex(@"^\| `(.+?)` \| `(.+?)` \| `(.+?)` \|", RegexOptions.Multiline)]
    private static partial Regex Row();
}
