using Xunit.Abstractions;
using Xunit.Sdk;

namespace RaftActors.Tests.Shared;

/// <summary>
/// Each test of this collection is one run of the <see cref="EventLoop"/>, with seed 1 unless <c>RAFT_SEED</c> is set. It uses clocks,
/// tasks and threads as usual, and may block. It keeps a core busy, so tests in real time do not run beside it.
/// </summary>
[CollectionDefinition(Name, DisableParallelization = true)]
public sealed class VirtualTime : ITestCollectionHost
{
    public const string Name = "virtual time";

    public RunSummary Run(IEnumerable<IXunitTestCase> tests, IMessageBus results)
    {
        using XunitTestFramework xunit = Framework();
        ITestFrameworkDiscoverer discoverer = xunit.GetDiscoverer(Reflector.Wrap(typeof(VirtualTime).Assembly));
        RunSummary summary = new();
        foreach (IXunitTestCase test in tests)
        {
            if (!Sandbox.CopyOf(TryRunInside)(discoverer.Serialize(test), TestSeed.Or(1), Report))
            {
                Sandbox.Renew();
            }
        }

        return summary;

        bool Report(IMessageSinkMessage message)
        {
            if (message is ITestResultMessage result)
            {
                (int failed, int skipped) = (result is ITestFailed ? 1 : 0, result is ITestSkipped ? 1 : 0);
                summary.Aggregate(new RunSummary { Total = 1, Failed = failed, Skipped = skipped, Time = result.ExecutionTime });
            }

            return message is not (ITestCaseMessage or IFailureInformation) || results.QueueMessage(message);
        }
    }

    private static XunitTestFramework Framework() => new(new NullMessageSink());

    private static bool TryRunInside(string serialized, int seed, Func<IMessageSinkMessage, bool> send)
    {
        // xUnit draws GUIDs here, so this needs a run too.
        IXunitTestCase test = (IXunitTestCase)EventLoop.Run(
            seed, () => Task.FromResult(Framework().GetExecutor(typeof(VirtualTime).Assembly.GetName()).Deserialize(serialized)));

        // xUnit derives the ID from the arguments at its first use, and the run converts them in place.
        _ = test.UniqueID;
        TestLog log = TestLog.Begin();
        log.Seed = seed;
        using TestLogFramework.Bus bus = new(send, log);
        using CancellationTokenSource stop = new();
        NullMessageSink diagnostics = new();
        XunitTestCollectionRunner runner = new(
            test.TestMethod.TestClass.TestCollection, [test], diagnostics, bus, new DefaultTestCaseOrderer(diagnostics), new(), stop);
        try
        {
            EventLoop.Run(seed, runner.RunAsync);
            return true;
        }
        catch (SimulationException e)
        {
            bus.QueueMessage(new TestFailed(new XunitTest(test, test.DisplayName), 0, string.Empty, e));
            bus.QueueMessage(new TestCaseFinished(test, 0, 1, 1, 0));
            return false;
        }
    }
}
