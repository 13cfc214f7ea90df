using System.Text.RegularExpressions;
using RaftActors.Mutants.Tests.Runtime;

namespace RaftActors.Mutants.Tests.Promises;

/// <summary>Keeps docs/internals/promises.md in step with the manual and with the mutants.</summary>
[Trait("Tier", "Quick")]
public sealed partial class PromiseSpec
{
    private static readonly ManualPage[] PagesWithGuarantees = [new("getting-started/guarantees.md"), new("guides/state-machines.md")];

    private static readonly ManualPage[] PagesWithFailures =
        [.. PagesWithGuarantees, new("guides/efcore.md"), new("guides/persistent-actors.md")];

    private static IEnumerable<Quotation> Quotations => Promise.All.Select(promise => promise.Quotation).Concat(Promise.Exempt);

    [Fact]
    public void Every_sentence_of_the_guarantees_is_listed() => AssertListed(
        [.. from page in PagesWithGuarantees from sentence in page.SentencesUnder("What you can rely on") select (page, sentence)]);

    [Fact]
    public void Every_failure_is_listed() =>
        AssertListed([.. from page in PagesWithFailures from row in page.RowsUnder("When something fails") select (page, row)]);

    [Fact]
    public void Every_promise_of_the_guides_is_listed() => AssertListed(
        [.. from page in ManualPage.Guides from sentence in page.Sentences where Promising().IsMatch(sentence) select (page, sentence)]);

    [Fact]
    public void Every_quotation_occurs_once_on_its_page() => AssertNone(
        "These are missing from their page, or occur more than once",
        Quotations.Where(quotation => quotation.Page.Text.Split(quotation.Words).Length != 2).Select(quotation => quotation.ToString()));

    [Fact]
    public void Every_mutant_exists() => AssertNone(
        "These mutants do not exist", Promise.All.Select(promise => promise.Mutant).Where(mutant => OraclesOf(mutant) is []));

    [Fact]
    public void Every_oracle_is_what_kills_its_mutant() => AssertNone(
        "These rows name another oracle",
        from promise in Promise.All
        let oracles = OraclesOf(promise.Mutant)
        where oracles.Length > 0 && !oracles.Contains(promise.Oracle)
        select $"{promise.Mutant} is killed by '{string.Join("' or '", oracles)}', and not by '{promise.Oracle}'");

    /// <summary>What kills the mutant of that name. Empty if there is no such mutant.</summary>
    private static string[] OraclesOf(string mutant) => Array.Find(RuntimeMutant.All, one => one.Name == mutant)?.Killer switch
    {
        Killer.Plan plan => plan.Rules,
        Killer.Test test => [test.Name],
        _ when Enum.TryParse(mutant, out Mutant ofCore) && ofCore != Mutant.None => [MutantSpec.OracleOf(ofCore)],
        _ => [],
    };

    private static void AssertListed((ManualPage Page, string Text)[] passages)
    {
        Assert.NotEmpty(passages);
        AssertNone(
            "docs/internals/promises.md quotes none of these",
            from passage in passages
            where !Quotations.Any(quotation => quotation.IsFrom(passage.Page, passage.Text))
            select $"{passage.Page.Name}: {passage.Text}");
    }

    private static void AssertNone(string problem, IEnumerable<string> findings)
    {
        string[] all = [.. findings];
        Assert.True(all.Length == 0, $"{problem}:\n{string.Join('\n', all)}");
    }

    [GeneratedRegex(
        @"\b(never|always|exactly once|at least once|at most|applied once|survives?|without gaps|unchanged|within|loses nothing)\b",
        RegexOptions.IgnoreCase)]
    private static partial Regex Promising();
}
