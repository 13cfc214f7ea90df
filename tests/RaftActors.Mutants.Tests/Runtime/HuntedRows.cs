using Xunit.Abstractions;
using Xunit.Sdk;

namespace RaftActors.Mutants.Tests.Runtime;

/// <summary>
/// Tells the hunt which rows of <see cref="HuntSpec"/> a filter or a resumed run has left. xUnit shows that only to an orderer of tests.
/// </summary>
public sealed class HuntedRows : ITestCaseOrderer
{
    // Null if xUnit has not listed the rows. It then runs all of them.
    private static string[]? _mutants;

    public IEnumerable<TTestCase> OrderTestCases<TTestCase>(IEnumerable<TTestCase> testCases)
        where TTestCase : ITestCase
    {
        TTestCase[] rows = [.. testCases];
        if (rows.All(row => row.TestMethodArguments is [string]))
        {
            _mutants = [.. rows.Select(row => (string)row.TestMethodArguments[0])];
        }

        return rows;
    }

    internal static bool Include(RuntimeMutant mutant) => _mutants is null || _mutants.Contains(mutant.Name);
}
