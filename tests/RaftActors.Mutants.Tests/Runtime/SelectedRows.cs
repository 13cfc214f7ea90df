using System.Collections.Concurrent;
using Xunit.Abstractions;
using Xunit.Sdk;

namespace RaftActors.Mutants.Tests.Runtime;

/// <summary>
/// Tells a fixture that works ahead which rows of its class a filter or a resumed run has left. Each row names a mutant. xUnit shows them
/// only to an orderer of tests.
/// </summary>
public sealed class SelectedRows : ITestCaseOrderer
{
    // By the name of the class. One is missing if xUnit has not listed its rows. It then runs all of them.
    private static readonly ConcurrentDictionary<string, string[]> Mutants = new();

    public IEnumerable<TTestCase> OrderTestCases<TTestCase>(IEnumerable<TTestCase> testCases)
        where TTestCase : ITestCase
    {
        TTestCase[] rows = [.. testCases];
        if (rows.Length > 0 && rows.All(row => row.TestMethodArguments is [string]))
        {
            Mutants[rows[0].TestMethod.TestClass.Class.Name] = [.. rows.Select(row => (string)row.TestMethodArguments[0])];
        }

        return rows;
    }

    internal static bool Include<TSpec>(RuntimeMutant mutant) =>
        !Mutants.TryGetValue(typeof(TSpec).FullName!, out string[]? selected) || selected.Contains(mutant.Name);
}
