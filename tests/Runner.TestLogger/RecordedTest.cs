using System.Globalization;

namespace RaftActors.Runner.TestLogger;

/// <summary>One result, as a line of a project's record.</summary>
/// <param name="Outcome">Passed, Failed or Skipped.</param>
/// <param name="Revision">The sources that were tested.</param>
/// <param name="Name">The display name, which includes the arguments of a theory.</param>
public sealed record RecordedTest(string Outcome, double Seconds, string Revision, string Name)
{
    public bool HasPassed => Outcome == "Passed";

    public bool IsSkipped => Outcome == "Skipped";

    /// <returns>Null for a line of another kind.</returns>
    public static RecordedTest? Parse(string line) => line.Split('\t', 4) is [var outcome, var seconds, var revision, var name]
        ? new RecordedTest(outcome, double.Parse(seconds, CultureInfo.InvariantCulture), revision, name)
        : null;

    public override string ToString() =>
        string.Create(CultureInfo.InvariantCulture, $"{Outcome}\t{Seconds:F3}\t{Revision}\t{Name.ReplaceLineEndings(" ")}");
}
