using System.Globalization;
using System.Xml.Linq;

namespace RaftActors.Runner;

/// <summary>One test in a TRX file.</summary>
internal sealed class TestResult(XElement result, string className)
{
    private const int MaxLines = 40;

    private static readonly XNamespace Trx = "http://microsoft.com/schemas/VisualStudio/TeamTest/2010";

    private readonly string? _outcome = (string?)result.Attribute("outcome");

    public string Class => className;

    public DateTimeOffset End { get; } = (DateTimeOffset)result.Attribute("endTime")!;

    public TimeSpan Duration { get; } = TimeSpan.Parse((string?)result.Attribute("duration") ?? "0", CultureInfo.InvariantCulture);

    public bool HasPassed => _outcome == "Passed";

    public bool IsSkipped => _outcome == "NotExecuted";

    public bool HasFailed => !HasPassed && !IsSkipped;

    public static TestResult[] ReadAll(string file)
    {
        if (!File.Exists(file))
        {
            return [];
        }

        XDocument run = XDocument.Load(file);
        ILookup<string, string> classes = run.Descendants(Trx + "TestMethod")
            .ToLookup(method => method.Parent!.Attribute("id")!.Value, method => method.Attribute("className")!.Value);
        return [.. run.Descendants(Trx + "UnitTestResult").Select(r => new TestResult(r, classes[r.Attribute("testId")!.Value].First()))];
    }

    /// <summary>Why it has failed or was skipped. Its whole output stays in the file.</summary>
    public string Explain() => string.Join("\n      ", (string[])
    [
        $"    {(IsSkipped ? "SKIPPED" : "FAILED")} {(string?)result.Attribute("testName")}",
        .. Lines("Message").Take(MaxLines),
        .. Lines("StackTrace").Take(MaxLines),
        .. Lines("StdOut").Where(line => line.Contains("RAFT_SEED=", StringComparison.Ordinal)).TakeLast(1),
    ]);

    private string[] Lines(string element) => result.Descendants(Trx + element).FirstOrDefault()?.Value.Trim().Split('\n') ?? [];
}
