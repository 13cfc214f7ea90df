using System.Reflection;
using Xunit.Abstractions;
using Xunit.Sdk;

namespace RaftActors.Tests.Shared;

/// <summary>xUnit, with the seed and the <see cref="TestLog"/> in the output of a failed test. A test cannot see its own outcome.</summary>
internal sealed class TestLogFramework(IMessageSink diagnostics) : XunitTestFramework(diagnostics)
{
    protected override ITestFrameworkExecutor CreateExecutor(AssemblyName assemblyName) =>
        new Executor(assemblyName, SourceInformationProvider, DiagnosticMessageSink);

    private sealed class Executor(AssemblyName assembly, ISourceInformationProvider sources, IMessageSink diagnostics)
        : XunitTestFrameworkExecutor(assembly, sources, diagnostics)
    {
        protected override async void RunTestCases(
            IEnumerable<IXunitTestCase> testCases, IMessageSink executionMessageSink, ITestFrameworkExecutionOptions executionOptions)
        {
            TestSeed.Export();
            using Runner runner = new(TestAssembly, testCases, DiagnosticMessageSink, executionMessageSink, executionOptions);
            await runner.RunAsync();
        }
    }

    private sealed class Runner(
        ITestAssembly assembly, IEnumerable<IXunitTestCase> all, IMessageSink diagnostics, IMessageSink results,
        ITestFrameworkExecutionOptions options) : XunitTestAssemblyRunner(assembly, all, diagnostics, results, options)
    {
        // The tests of a collection run one after another, so they can share a log, and their fixtures write to it too.
        protected override async Task<RunSummary> RunTestCollectionAsync(
            IMessageBus messageBus, ITestCollection testCollection, IEnumerable<IXunitTestCase> testCases, CancellationTokenSource stop)
        {
            if (testCollection.CollectionDefinition?.ToRuntimeType() is { } type && type.IsAssignableTo(typeof(ITestCollectionHost)))
            {
                ITestCollectionHost host = (ITestCollectionHost)Activator.CreateInstance(type)!;
                return await Task.Factory.StartNew(
                    () => host.Run(testCases, messageBus), stop.Token, TaskCreationOptions.LongRunning, TaskScheduler.Default);
            }

            using Bus bus = new(messageBus.QueueMessage, TestLog.Begin());
            return await base.RunTestCollectionAsync(bus, testCollection, testCases, stop);
        }
    }

    internal sealed class Bus(Func<IMessageSinkMessage, bool> send, TestLog log) : IMessageBus
    {
        public bool QueueMessage(IMessageSinkMessage message)
        {
            if (message is ITestFailed f)
            {
                string output = TestSeed.Describe(log) + f.Output + log;
                message = new TestFailed(
                    f.Test, f.ExecutionTime, output, f.ExceptionTypes, f.Messages, f.StackTraces, f.ExceptionParentIndices);
            }
            else if (message is ITestFinished)
            {
                log.Clear();
            }

            return send(message);
        }

        public void Dispose() => log.Clear();
    }
}
