using System.Reflection;
using Xunit.Sdk;

namespace RaftActors.EntityFrameworkCore.Tests.Manual;

/// <summary>The manual's page describes these suites. <see cref="KnownFailuresFramework"/> checks its rows against each result.</summary>
public sealed class ManualSpec
{
    private static readonly Case[] Cases =
    [
        .. from suite in typeof(OnRaft).GetNestedTypes()
           from method in suite.GetMethods(BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic)
           let fact = method.GetCustomAttribute<FactAttribute>()
           where fact is not null
           from arguments in method.GetCustomAttributes<DataAttribute>().SelectMany(data => data.GetData(method)).DefaultIfEmpty()
           select new Case(suite, Reflector.Wrap(method).GetDisplayNameWithArguments(method.Name, arguments, null), fact.Skip),
    ];

    [Fact]
    public void Both_databases_must_run_the_same_suites() => Assert.Equal(
        typeof(OnRaft).GetNestedTypes().Select(suite => $"{suite.Name} {suite.BaseType}".Replace("Target+Raft", "Target+Plain")),
        typeof(OnSqlite).GetNestedTypes().Select(suite => $"{suite.Name} {suite.BaseType}"));

    [Fact]
    public void No_test_may_be_skipped() => Assert.DoesNotContain(Cases, test => test.Skip is not null);

    [Fact]
    public void Every_listed_test_must_exist()
    {
        Assert.NotEmpty(KnownFailure.All);
        Assert.All(KnownFailure.All, known => Assert.Contains(Cases, test => known.Covers(test.Suite, test.Name)));
    }

    [Fact]
    public void Counts_must_be_those_of_the_suites()
    {
        // Later versions of the package may have more tests.
        bool isExact = Environment.GetEnvironmentVariable("RAFT_NEWEST_PACKAGES") != "true";
        string[] rows =
        [
            .. Cases.GroupBy(test => test.Suite.Name.Replace("Autocommit", "")).Select(suite => Row($"`{suite.Key}`", [.. suite])),
            Row("**all**", Cases),
        ];

        Assert.All(rows, row => Assert.True(KnownFailure.Page.Contains(row, StringComparison.Ordinal), $"The page lacks {row}"));

        string Row(string name, Case[] tests)
        {
            bool?[] onSqlite = [.. tests.Select(test => KnownFailure.Of(test.Suite, test.Name)?.FailsOnSqlite)];
            string counts = $"{tests.Length} | {onSqlite.Count(fails => fails is null)} | "
                + $"{onSqlite.Count(fails => fails is true)} | {onSqlite.Count(fails => fails is false)} |";
            return $"\n| {name} | {(isExact ? counts : "")}";
        }
    }

    [Theory]
    [InlineData(null, "passes now")]
    [InlineData("another error", "It fails with: another error")]
    public void Listed_test_must_fail_as_listed(string? failure, string complaint)
    {
        KnownFailure known = new("*", "Test", "its symptom", FailsOnSqlite: false);

        Assert.Contains(complaint, KnownFailuresFramework.Mismatch(known, failure));
        Assert.Null(KnownFailuresFramework.Mismatch(known, "an error with its symptom"));
    }

    private sealed record Case(Type Suite, string Name, string? Skip);
}
