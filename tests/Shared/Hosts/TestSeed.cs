using System.Globalization;

namespace RaftActors.Tests.Shared;

/// <summary>
/// The seed of every randomized test. A failed test shows its seed, <c>RAFT_SEED</c> repeats it, and <c>RAFT_SEEDS</c> sets the number of
/// seeds for tests that try several. Ask in the test or its constructor: a static field belongs to no test.
/// </summary>
internal static class TestSeed
{
    public const string Variable = "RAFT_SEED";

    private static readonly string? GivenText = Environment.GetEnvironmentVariable(Variable);

    // Far enough from the largest number for tests to count up from it.
    private static readonly int Drawn = Random.Shared.Next(1, 1_000_000_000);

    public static bool IsGiven => !string.IsNullOrEmpty(GivenText);

    /// <summary>A seed that changes from run to run.</summary>
    public static int Fresh() => Or(Drawn);

    /// <summary>A seed that is the same in every run. A test has only one, so its first call decides.</summary>
    public static int Or(int usual) => TestLog.Current.Seed ??= Parse(GivenText) ?? usual;

    public static int CountOr(int usual) => Parse(Environment.GetEnvironmentVariable("RAFT_SEEDS")) ?? usual;

    /// <summary>Consecutive seeds for a loop. A failure shows the one that the loop had reached.</summary>
    public static IEnumerable<int> Range(int usualFirst, int usualCount)
    {
        int first = Or(usualFirst);
        foreach (int seed in Enumerable.Range(first, CountOr(usualCount)))
        {
            TestLog.Current.Seed = seed;
            yield return seed;
        }

        TestLog.Current.Seed = first;
    }

    /// <summary>Gives this run's seed to every <c>LocalCluster</c> without one, so that a failed assertion shows it too.</summary>
    public static void Export() => Environment.SetEnvironmentVariable(Variable, IsGiven ? GivenText : $"{Drawn}");

    public static string Describe(TestLog log) =>
        $"To repeat this test's random choices, set {Variable}={(object?)log.Seed ?? Environment.GetEnvironmentVariable(Variable)}\n";

    private static int? Parse(string? text) => string.IsNullOrEmpty(text) ? null : int.Parse(text, CultureInfo.InvariantCulture);
}
