using System.Reflection;
using RaftActors.EntityFrameworkCore.Tests.Manual;
using Xunit.Abstractions;
using Xunit.Sdk;

[assembly: TestFramework(
    "RaftActors.EntityFrameworkCore.Tests.Manual." + nameof(KnownFailuresFramework), "RaftActors.EntityFrameworkCore.Tests")]

namespace RaftActors.EntityFrameworkCore.Tests.Manual;

/// <summary>Runs every test as xunit does. A <see cref="KnownFailure"/> passes only if it fails in the way that the manual says.</summary>
public sealed class KnownFailuresFramework(IMessageSink diagnostics) : XunitTestFramework(diagnostics)
{
    /// <summary>Why a known failure is not as the manual says, or null if it is.</summary>
    /// <param name="known">The manual's row.</param>
    /// <param name="failure">The messages of the test's exceptions; null if it has passed.</param>
    internal static string? Mismatch(KnownFailure known, string? failure) =>
        failure is null ? $"This test passes now. Remove it from {KnownFailure.Path}."
        : failure.Contains(known.Symptom, StringComparison.Ordinal) ? null
        : $"{KnownFailure.Path} says that this test fails with '{known.Symptom}'. It fails with: {failure}";

    protected override ITestFrameworkExecutor CreateExecutor(AssemblyName assemblyName) =>
        new Executor(assemblyName, SourceInformationProvider, DiagnosticMessageSink);

    private sealed class Executor(AssemblyName assembly, ISourceInformationProvider source, IMessageSink diagnostics)
        : XunitTestFrameworkExecutor(assembly, source, diagnostics)
    {
        protected override void RunTestCases(
            IEnumerable<IXunitTestCase> cases, IMessageSink sink, ITestFrameworkExecutionOptions options) =>
            base.RunTestCases(cases, new Judge(sink), options);
    }

    private sealed class Judge(IMessageSink next) : Xunit.LongLivedMarshalByRefObject, IMessageSink
    {
        public bool OnMessage(IMessageSinkMessage message) =>
            next.OnMessage(message is ITestResultMessage result and (ITestPassed or ITestFailed) ? Verdict(result) : message);

        private static ITestResultMessage Verdict(ITestResultMessage result)
        {
            ITestClass suite = result.TestClass;
            if (KnownFailure.Of(suite.Class.ToRuntimeType(), result.Test.DisplayName.Replace($"{suite.Class.Name}.", "")) is not { } known)
            {
                return result;
            }

            string? failure = result is ITestFailed failed ? ExceptionUtility.CombineMessages(failed) : null;
            return Mismatch(known, failure) is { } mismatch
                ? new TestFailed(result.Test, result.ExecutionTime, result.Output, new XunitException(mismatch))
                : new TestPassed(result.Test, result.ExecutionTime, $"Failed as expected: {failure}");
        }
    }
}
