using System.Collections.Concurrent;
using Akka.Actor;
using Akka.Event;

namespace RaftActors.Tests.Shared;

/// <summary>The last lines that the nodes of the running test have logged. <see cref="TestLogFramework"/> shows them if it fails.</summary>
internal sealed class TestLog
{
    private const int MaxLines = 400;

    private static readonly AsyncLocal<TestLog> OfCollection = new();

    private readonly ConcurrentQueue<(string Node, object Line)> _lines = new();

    /// <summary>Read it in the test's own flow: the threads of actors do not inherit it.</summary>
    public static TestLog Current => OfCollection.Value ?? new TestLog();

    /// <summary>What <see cref="TestSeed"/> has given to the running test.</summary>
    public int? Seed { get; set; }

    public static TestLog Begin() => OfCollection.Value = new TestLog();

    public void Add(string node, object line)
    {
        _lines.Enqueue((node, line));
        if (_lines.Count > MaxLines)
        {
            _lines.TryDequeue(out _);
        }
    }

    /// <summary>Records what an actor system logs from now on.</summary>
    public void Watch(string node, ActorSystem system, Action<LogEvent>? also = null) => system.EventStream.Subscribe(
        new Recorder((ExtendedActorSystem)system, line =>
        {
            Add(node, line);
            also?.Invoke(line);
        }),
        typeof(LogEvent));

    public void Clear()
    {
        _lines.Clear();
        Seed = null;
    }

    public override string ToString() => string.Concat(_lines.Select(entry => $"{entry.Node}: {entry.Line}\n"));

    /// <summary>It has no mailbox, in which a system that ends would leave its last lines. A line is recorded when it is logged.</summary>
    private sealed class Recorder(ExtendedActorSystem system, Action<LogEvent> record) : MinimalActorRef
    {
        public override ActorPath Path { get; } = system.Provider.TempPath();

        public override IActorRefProvider Provider => system.Provider;

        protected override void TellInternal(object message, IActorRef sender)
        {
            if (message is LogEvent line && system.Settings.LogFilter.ShouldTryKeepMessage(line, out _))
            {
                record(line);
            }
        }
    }
}
