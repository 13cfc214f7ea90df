using System.Reflection;
using System.Threading.Channels;
using Xunit.Abstractions;
using Xunit.Sdk;

namespace RaftActors.Mutants.Tests.Runtime;

/// <summary>
/// This assembly as a program. It runs single tests of the project that its argument names, and so saves a start of <c>dotnet test</c>
/// for each. A line of its input is <c>Class.Method</c> and the mutants to switch on; <c>Class.Method#2</c> is only the third case
/// of a theory. It answers each with one line.
/// </summary>
internal static class NamedTestHost
{
    /// <summary>Precedes each verdict, since tests print to the console too.</summary>
    public const string Marker = "verdict of the named test: ";

    public const string Passed = "passed";
    public const string Failed = "failed in case #";

    /// <summary>The request for the one case of a test that this verdict names.</summary>
    public static string FailedCaseOf(string test, string verdict) => $"{test}#{verdict[Failed.Length..verdict.IndexOf(':')]}";

    public static void Main(string[] args)
    {
        (TextReader input, TextWriter output) = (Console.In, Console.Out);
        Console.SetIn(TextReader.Null);
        Console.SetOut(TextWriter.Null);
        Assembly tests = Assembly.Load(args[0]);
        using TestFrameworkProxy xunit = new(Reflector.Wrap(tests), new NoSources(), new NullMessageSink());
        while (input.ReadLine()?.Split(' ') is [var test, .. var mutants])
        {
            Array.ForEach(mutants, mutant => AppContext.SetData($"Mutant.{mutant}", true));
            string verdict = Run(xunit, tests, test);
            Array.ForEach(mutants, mutant => AppContext.SetData($"Mutant.{mutant}", false));
            output.WriteLine(Marker + verdict.ReplaceLineEndings(" "));
        }
    }

    /// <summary>Runs the cases of a theory one by one, up to the first that fails.</summary>
    private static string Run(TestFrameworkProxy xunit, Assembly tests, string request)
    {
        bool hasPassed = false;
        string[] parts = request.Split('#');
        using ITestFrameworkExecutor executor = xunit.GetExecutor(tests.GetName());
        foreach ((int number, ITestCase testCase) in Discover(xunit, tests, parts[0]).Index())
        {
            if (parts is [_, var wanted] && wanted != $"{number}")
            {
                continue;
            }

            Sink sink = new();
            executor.RunTests([testCase], sink, new DefaultOptions());
            IMessageSinkMessage[] messages = sink.TakeUntil<ITestAssemblyFinished>();
            if (messages.OfType<IFailureInformation>().FirstOrDefault() is { } failure)
            {
                return $"{Failed}{number}: {ExceptionUtility.CombineMessages(failure)} {ExceptionUtility.CombineStackTraces(failure)}";
            }

            hasPassed |= messages.OfType<ITestPassed>().Any();
        }

        return hasPassed ? Passed : "is skipped, or is no test";
    }

    private static ITestCase[] Discover(TestFrameworkProxy xunit, Assembly tests, string test)
    {
        MethodInfo method = TestMethods.Find(tests, test);
        using ITestFrameworkDiscoverer discoverer = xunit.GetDiscoverer(Reflector.Wrap(tests));
        Sink sink = new();
        discoverer.Find(method.ReflectedType!.FullName, includeSourceInformation: false, sink, new DefaultOptions());
        return
        [
            .. sink.TakeUntil<IDiscoveryCompleteMessage>().OfType<ITestCaseDiscoveryMessage>().Select(message => message.TestCase)
                .Where(testCase => testCase.TestMethod.Method.Name == method.Name),
        ];
    }

    private sealed class Sink : Xunit.LongLivedMarshalByRefObject, IMessageSink
    {
        private readonly Channel<IMessageSinkMessage> _messages = Channel.CreateUnbounded<IMessageSinkMessage>();

        public bool OnMessage(IMessageSinkMessage message) => _messages.Writer.TryWrite(message);

        public IMessageSinkMessage[] TakeUntil<TLast>() =>
            [.. _messages.Reader.ReadAllAsync().ToBlockingEnumerable().TakeWhile(message => message is not TLast)];
    }

    private sealed class DefaultOptions : ITestFrameworkDiscoveryOptions, ITestFrameworkExecutionOptions
    {
        public TValue GetValue<TValue>(string name) => default!;

        public void SetValue<TValue>(string name, TValue value) => throw new NotSupportedException();
    }

    private sealed class NoSources : Xunit.LongLivedMarshalByRefObject, ISourceInformationProvider
    {
        public ISourceInformation GetSourceInformation(ITestCase testCase) => new SourceInformation();

        public void Dispose()
        {
        }
    }
}
