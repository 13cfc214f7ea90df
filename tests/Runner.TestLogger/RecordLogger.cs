using Microsoft.VisualStudio.TestPlatform.ObjectModel;
using Microsoft.VisualStudio.TestPlatform.ObjectModel.Client;

namespace RaftActors.Runner.TestLogger;

/// <summary>Appends each result to a file as it arrives. A TRX file is written only at the end, so a killed run has none.</summary>
[FriendlyName("record")]
[ExtensionUri("logger://RaftActors/Record")]
public sealed class RecordLogger : ITestLoggerWithParameters
{
    public void Initialize(TestLoggerEvents events, string testRunDirectory) =>
        throw new NotSupportedException("The logger needs the parameters File and Revision.");

    public void Initialize(TestLoggerEvents events, Dictionary<string, string?> parameters)
    {
        // It stays open, so that a process which a killed run has left behind cannot write to the file of the next run.
        FileStream file = new(parameters["File"]!, FileMode.Append, FileAccess.Write, FileShare.ReadWrite | FileShare.Delete);
        StreamWriter writer = new(file) { AutoFlush = true };
        events.TestRunComplete += (_, _) => writer.Dispose();
        events.TestResult += (_, arrived) =>
        {
            TestResult result = arrived.Result;
            string name = result.DisplayName ?? result.TestCase.DisplayName;
            writer.Write($"{new RecordedTest($"{result.Outcome}", result.Duration.TotalSeconds, parameters["Revision"]!, name)}\n");
        };
    }
}
